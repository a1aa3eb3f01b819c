package suite

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// Several workers may run on one machine, and share its ports. Their programs know of one another by seats: abstract sockets of Linux,
// which have the same reach as ports, and go with their process. Seat 0 is for a program that is to run alone. Each seat has one more
// socket for each use of a port, or of a path.

const (
	seatsMax     = 256
	portsMax     = 16                    // of one program that are followed
	seatsAskedIn = 50 * time.Millisecond // again, by one who waits
)

// use is what a program does with a port or a path, as the name of its socket has it.
type use int

const seated use = 0 // of no port: the seat itself

func binding(port int) use  { return use(port) }
func reaching(port int) use { return use(-port) }

// Those of paths are beyond all ports.
func writing(path string) use { return use(1<<30 | crc32.ChecksumIEEE([]byte(path))>>2) }
func reading(path string) use { return -writing(path) }

func (u use) port() int { return int(max(u, -u)) }

// seat is that of a test program among those of its suite on this machine.
type seat struct {
	suite   string
	number  int
	held    map[use]*net.UnixConn // nil where it has none
	bound   []use                 // also once it has left
	reached int                   // ports
}

func (s *seat) address(number int, u use) *net.UnixAddr {
	return &net.UnixAddr{Net: "unixgram", Name: fmt.Sprintf("@labmesh-turn-%.8x-%d-%d", sha256.Sum256([]byte(s.suite)), number, u)}
}

func (s *seat) taken(number int, u use) bool {
	conn, err := net.DialUnix("unixgram", nil, s.address(number, u))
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
		conn, err := net.ListenUnixgram("unixgram", s.address(number, seated))
		if err == nil {
			s.number, s.held = number, map[use]*net.UnixConn{seated: conn}
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return true
		}
	}
	return false
}

// bind lets others know that the program has bound a port.
func (s *seat) bind(port int) {
	if len(s.bound) < portsMax && s.claim(binding(port)) {
		s.bound = append(s.bound, binding(port))
	}
}

// reach lets them know that it has connected to one.
func (s *seat) reach(port int) {
	if s.reached < portsMax && s.claim(reaching(port)) {
		s.reached++
	}
}

func (s *seat) claim(u use) bool {
	if s.held == nil {
		return false
	}
	conn, err := net.ListenUnixgram("unixgram", s.address(s.number, u))
	if err == nil {
		s.held[u] = conn
	}
	return err == nil
}

// tell lets those who have a use know that this program has it too, and reports whether there are any. The word outlasts this seat.
func (s *seat) tell(u use) (some bool) {
	for n := 1; n <= seatsMax; n++ {
		if n == s.number || !s.taken(n, u) {
			continue
		}
		some = true
		if conn, err := net.DialUnix("unixgram", nil, s.address(n, seated)); err == nil {
			_ = conn.SetWriteDeadline(time.Now().Add(wordWithin))
			_, _ = fmt.Fprint(conn, int(u)) // where there is no room it has been told before
			conn.Close()
		}
	}
	return some
}

// told is a use of which another has told this program by a time from now; else it is seated.
func (s *seat) told(within time.Duration) use {
	conn, word := s.held[seated], make([]byte, len("2147483647"))
	if conn == nil || conn.SetReadDeadline(time.Now().Add(within)) != nil {
		return seated
	}
	n, _ := conn.Read(word) // there is none as a rule
	u, _ := strconv.Atoi(string(word[:n]))
	return use(u)
}

func (s *seat) leave() {
	for _, conn := range s.held {
		conn.Close()
	}
	s.held = nil
}

// join sits down beside others. It reports false where one of them runs alone.
func (s *seat) join() bool {
	if s.take(1, seatsMax); s.held != nil && s.taken(0, seated) {
		s.leave()
		s.number = 0
		return false
	}
	return true
}

// alone reports whether the program may run with no other. It is asked until it may; meanwhile no others join.
func (s *seat) alone() bool {
	if has := s.take(0, 0); !has || s.held == nil {
		return has
	}
	_, some := s.others(seated)
	return !some
}

// awaited reports whether another program waits for the end of this one, to run alone.
func (s *seat) awaited() bool { return s.number > 0 && s.taken(0, seated) }

// shares reports whether another program beside this one has one of some uses. This one may have left its seat.
func (s *seat) shares(uses ...use) bool { _, some := s.common(uses...); return some }

// common is one that it has.
func (s *seat) common(uses ...use) (u use, some bool) {
	if s.number == 0 || len(uses) == 0 {
		return seated, false
	}
	return s.others(uses...)
}

func (s *seat) others(uses ...use) (u use, some bool) {
	for n := 1; n <= seatsMax; n++ {
		if n == s.number && s.held != nil || !s.taken(n, seated) {
			continue
		}
		if at := slices.IndexFunc(uses, func(u use) bool { return s.taken(n, u) }); at >= 0 {
			return uses[at], true
		}
	}
	return seated, false
}
