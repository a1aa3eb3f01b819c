package chaos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/labmesh/labmesh/lab"
)

// meshPort is the port of every node: each has its own address.
const meshPort = 4080

const (
	lossPercent = 20  // of packets, with Lossy
	narrowKbits = 256 // per second, with Narrow
)

// The prefixes of addresses: of hosts, of hosts that have only IPv6, and of hosts behind a router.
const (
	subnet  = "10.77.0."
	subnet6 = "fd77::"
	inner   = "10.78.0."
)

// namespace is a network namespace. The process of cmd keeps it alive.
type namespace struct{ cmd *exec.Cmd }

func newNamespace() (*namespace, error) {
	cmd := exec.Command("sleep", "infinity")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("make a network namespace: %w", err)
	}
	return &namespace{cmd}, nil
}

func (n *namespace) path() string { return fmt.Sprintf("/proc/%d/ns/net", n.cmd.Process.Pid) }

// enter is the beginning of a command line that runs in the namespace.
func (n *namespace) enter() []string { return []string{"nsenter", "--net=" + n.path()} }

// run runs a program in the namespace, ip and nft run their commands.
func (n *namespace) run(line ...string) error { return run("", append(n.enter(), line...)...) }
func (n *namespace) ip(commands string) error {
	return run(commands, append(n.enter(), "ip", "-batch", "-")...)
}
func (n *namespace) nft(commands string) error {
	return run(commands, append(n.enter(), "nft", "-f", "-")...)
}

func (n *namespace) end() error {
	err := n.cmd.Process.Kill()
	_ = n.cmd.Wait() // it was killed
	return err
}

// Network is an Ethernet on this machine: a switch and its hosts, which are connected to nothing else. Its methods are
// for one goroutine at a time, except [Host.Dial].
type Network struct {
	bridge *namespace
	hosts  []*Host
}

// Host is a machine on a network.
type Host struct {
	Address string // for other hosts

	own    *namespace
	router *namespace // nil if the host is connected to the switch itself
}

// NewNetwork makes a network without hosts. It needs root, and the programs ip, nft and nsenter.
func NewNetwork() (*Network, error) {
	for _, program := range []string{"ip", "nft", "nsenter"} {
		if _, err := exec.LookPath(program); err != nil {
			return nil, fmt.Errorf("make a network: %w", err)
		}
	}
	bridge, err := newNamespace()
	if err != nil {
		return nil, err
	}
	n := &Network{bridge: bridge}
	if err := bridge.ip("link add switch type bridge\nlink set switch up\n"); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// Close removes the network. Processes on its hosts go on without connections.
func (n *Network) Close() error {
	var errs []error
	for _, h := range n.hosts {
		errs = append(errs, h.own.end())
		if h.router != nil {
			errs = append(errs, h.router.end())
		}
	}
	if n.bridge != nil {
		errs = append(errs, n.bridge.end())
	}
	n.hosts, n.bridge = nil, nil
	return errors.Join(errs...)
}

// Host is the host with index i, in the order of their creation.
func (n *Network) Host(i int) *Host { return n.hosts[i] }

// Add connects one more host to the switch.
func (n *Network) Add() (*Host, error) { return n.add(subnet) }

// Add6 connects one more host to the switch, which has only IPv6.
func (n *Network) Add6() (*Host, error) { return n.add(subnet6) }

func (n *Network) add(prefix string) (*Host, error) {
	own, err := newNamespace()
	if err != nil {
		return nil, err
	}
	h := &Host{Address: prefix + strconv.Itoa(len(n.hosts)+1), own: own}
	n.hosts = append(n.hosts, h)
	return h, errors.Join(n.plug(own, h.Address), h.rules())
}

// Move replaces the address of the host, as a new router does. The host must have only IPv6: others listen on the
// address that they had at first.
func (h *Host) Move(address string) error {
	err := h.own.ip("addr del " + h.Address + "/64 dev eth0\naddr add " + withMask(address) + " dev eth0\n")
	if err == nil {
		h.Address = address
	}
	return err
}

// withMask is an address as an argument of ip addr add.
func withMask(address string) string {
	if strings.Contains(address, ":") {
		return address + "/64 nodad" // it may be used at once
	}
	return address + "/24"
}

// AddBehind adds a host behind a NAT router: it can connect to all others, and none of them can connect to it.
func (n *Network) AddBehind() (*Host, error) {
	h := &Host{Address: subnet + strconv.Itoa(len(n.hosts)+1)}
	var err error
	if h.router, err = newNamespace(); err != nil {
		return nil, err
	}
	if h.own, err = newNamespace(); err != nil {
		return nil, errors.Join(err, h.router.end())
	}
	n.hosts = append(n.hosts, h)
	if err := n.plug(h.router, h.Address); err != nil {
		return nil, err
	}
	pid := strconv.Itoa(h.own.cmd.Process.Pid)
	err = errors.Join(
		h.router.ip("link add in type veth peer name eth0 netns "+pid+"\naddr add "+inner+"1/24 dev in\nlink set in up\n"),
		h.router.run("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"),
		h.router.nft("table ip nat { chain out { type nat hook postrouting priority srcnat; oifname eth0 masquerade; }; }\n"+
			"table ip filter { chain in { type filter hook forward priority filter; iifname eth0 ct state new drop; }; }\n"),
		h.own.ip("link set lo up\naddr add "+inner+"2/24 dev eth0\nlink set eth0 up\nroute add default via "+inner+"1\n"),
	)
	if err != nil {
		return nil, err
	}
	return h, h.rules()
}

// plug connects a namespace to the switch, with an address.
func (n *Network) plug(h *namespace, address string) error {
	port := "port" + strconv.Itoa(len(n.hosts))
	pid := strconv.Itoa(h.cmd.Process.Pid)
	return errors.Join(
		n.bridge.ip("link add "+port+" type veth peer name eth0 netns "+pid+"\nlink set "+port+" master switch\nlink set "+port+" up\n"),
		h.ip("link set lo up\naddr add "+withMask(address)+" dev eth0\nlink set eth0 up\n"),
	)
}

// rules makes the firewall rules that faults change: the addresses whose packets are dropped, and the share of packets
// that is lost. They apply to incoming packets only, so a connection can fail in one direction.
func (h *Host) rules() error {
	return h.own.nft(`table inet chaos {
	set cut { type ipv4_addr; }
	chain in { type filter hook input priority filter; iifname lo accept; ip saddr @cut drop; jump loss; jump always; }
	chain loss { }
	chain always { }
}
`)
}

// Drop drops all packets that the host receives from others. They still receive its packets: [Network.Cut] drops both.
func (h *Host) Drop(from ...*Host) error {
	if len(from) == 0 {
		return nil
	}
	addresses := make([]string, len(from))
	for i, o := range from {
		addresses[i] = o.Address
	}
	return h.own.nft("add element inet chaos cut { " + strings.Join(addresses, ", ") + " }\n")
}

// Lossy drops a share of the packets that the host receives, in percent.
func (h *Host) Lossy(percent int) error {
	return h.own.nft("flush chain inet chaos loss\nadd rule inet chaos loss numgen random mod 100 < " + strconv.Itoa(percent) + " drop\n")
}

// OnlyTCP drops all UDP packets that the host receives, also after [Network.Heal].
func (h *Host) OnlyTCP() error {
	return h.own.nft("add rule inet chaos always meta l4proto udp drop\n")
}

// Reset resets all TCP connections between hosts, until [Network.Heal].
func (n *Network) Reset() error {
	var errs []error
	for _, h := range n.hosts {
		errs = append(errs, h.own.nft("add rule inet chaos loss meta l4proto tcp reject with tcp reset\n"))
	}
	return errors.Join(errs...)
}

// Slow limits the bandwidth at which the host sends, in kbit/s.
func (h *Host) Slow(kbits int) error {
	return h.own.run("tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", strconv.Itoa(kbits)+"kbit", "burst", "16kb", "latency", "400ms")
}

// Heal ends all faults of the network.
func (n *Network) Heal() error {
	var errs []error
	for _, h := range n.hosts {
		_ = h.own.run("tc", "qdisc", "del", "dev", "eth0", "root") // fails if the host was not slow
		errs = append(errs, h.own.nft("flush set inet chaos cut\nflush chain inet chaos loss\n"))
	}
	return errors.Join(errs...)
}

// Cut separates two groups of hosts: no packets pass between them.
func (n *Network) Cut(a, b []*Host) error {
	var errs []error
	for _, h := range a {
		errs = append(errs, h.Drop(b...))
	}
	for _, h := range b {
		errs = append(errs, h.Drop(a...))
	}
	return errors.Join(errs...)
}

// Place puts the node with index i on its own host; it is for [lab.Config].
func (n *Network) Place(i int) (lab.Place, error) {
	for len(n.hosts) <= i {
		if _, err := n.Add(); err != nil {
			return lab.Place{}, err
		}
	}
	return n.hosts[i].Place(), nil
}

// Place runs a node on the host.
func (h *Host) Place() lab.Place {
	own := "/ip4/" + h.Address
	switch {
	case h.router != nil:
		own = "/ip4/" + inner + "2"
	case strings.Contains(h.Address, ":"):
		own = "/ip6/::" // the address of the host may change
	}
	return lab.Place{Run: h.own.enter(), Listen: fmt.Sprintf("%s/tcp/%d", own, meshPort), Dial: h.Dial}
}

// Dial connects from the host to an address, which may be on its loopback. It is safe for concurrent use.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, fmt.Errorf("dial from %s: %w", h.Address, err)
	}
	defer home.Close()
	there, err := os.Open(h.own.path())
	if err != nil {
		runtime.UnlockOSThread()
		return nil, fmt.Errorf("dial from %s: %w", h.Address, err)
	}
	defer there.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return nil, fmt.Errorf("dial from %s: %w", h.Address, err)
	}
	var d net.Dialer
	conn, err := d.DialContext(ctx, network, address) // on this thread, since the address is an IP address
	if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
		if conn != nil {
			conn.Close()
		}
		return nil, fmt.Errorf("dial from %s: come back: %w", h.Address, back) // the thread stays locked, and ends with its goroutine
	}
	runtime.UnlockOSThread()
	return conn, err
}

// Break begins a fault of the network at the host with index i.
func (n *Network) Break(kind Kind, i int) error {
	h, others := n.hosts[i], slices.Concat(n.hosts[:i], n.hosts[i+1:])
	switch kind {
	case Cut:
		return n.Cut([]*Host{h}, others)
	case Deafen:
		return h.Drop(others...)
	case Mute:
		var errs []error
		for _, o := range others {
			errs = append(errs, o.Drop(h))
		}
		return errors.Join(errs...)
	case Bridge:
		return n.Cut(others[:len(others)/2], others[len(others)/2:])
	case Lossy:
		return h.Lossy(lossPercent)
	case Narrow:
		return h.Slow(narrowKbits)
	}
	return fmt.Errorf("%s is no fault of the network", kind)
}
