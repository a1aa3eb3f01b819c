package suite

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"syscall"
	"time"
)

// Several workers may run on one machine, and share its ports. Their programs know of one another by seats: abstract sockets of Linux,
// which have the same reach as ports, and go with their process. Seat 0 is for a program that is to run alone. Each seat has one more
// socket for each fixed port that its program has bound, and by its negative number for each that it has reached.

const (
	seatsMax     = 256
	portsMax     = 16                    // of one program that are followed
	seatsAskedIn = 50 * time.Millisecond // again, by one who waits
)

// seat is that of a test program among those of its suite on this machine.
type seat struct {
	suite  string
	number int
	held   map[int]*net.UnixConn // by port, and at 0 the seat itself; nil where it has none
	bound  []int                 // these ports, also once it has left
}

func (s *seat) address(number, port int) *net.UnixAddr {
	return &net.UnixAddr{Net: "unixgram", Name: fmt.Sprintf("@labmesh-turn-%.8x-%d-%d", sha256.Sum256([]byte(s.suite)), number, port)}
}

func (s *seat) taken(number, port int) bool {
	conn, err := net.DialUnix("unixgram", nil, s.address(number, port))
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// take has the first free seat of some, and reports false where others have them all. Where there are no such sockets it does without.
func (s *seat) take(first, last int) bool {
	if s.held != nil || runtime.GOOS != "linux" {
		return true
	}
	for number := first; number <= last; number++ {
		conn, err := net.ListenUnixgram("unixgram", s.address(number, 0))
		if err == nil {
			s.number, s.held = number, map[int]*net.UnixConn{0: conn}
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return true
		}
	}
	return false
}

// claim lets others know that the program has bound a port, or reached it.
func (s *seat) claim(port int) {
	if s.held == nil || len(s.bound) == portsMax || port < 0 && len(s.held) > portsMax {
		return
	}
	conn, err := net.ListenUnixgram("unixgram", s.address(s.number, port))
	if err != nil {
		return
	}
	if s.held[port] = conn; port > 0 {
		s.bound = append(s.bound, port)
	}
}

func (s *seat) leave() {
	for _, conn := range s.held {
		conn.Close()
	}
	s.held = nil
}

// join sits down beside others. It reports false where one of them runs alone.
func (s *seat) join() bool {
	if s.take(1, seatsMax); s.held != nil && s.taken(0, 0) {
		s.leave()
		s.number = 0
		return false
	}
	return true
}

// alone reports whether the program may run with no other. It is asked until it may; meanwhile no others join.
func (s *seat) alone() bool { return s.take(0, 0) && (s.held == nil || !s.others(0)) }

// awaited reports whether another program waits for the end of this one, to run alone.
func (s *seat) awaited() bool { return s.number > 0 && s.taken(0, 0) }

// shares reports whether another program beside this one has claimed one of some ports; for the port 0, whether there is another.
// This one may have left its seat.
func (s *seat) shares(ports ...int) bool { return s.number > 0 && len(ports) > 0 && s.others(ports...) }

func (s *seat) others(ports ...int) bool {
	for n := 1; n <= seatsMax; n++ {
		if (n != s.number || s.held == nil) && s.taken(n, 0) && slices.ContainsFunc(ports, func(port int) bool { return s.taken(n, port) }) {
			return true
		}
	}
	return false
}
