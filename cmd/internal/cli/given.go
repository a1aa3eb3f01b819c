package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"golang.org/x/term"

	"github.com/labmesh/labmesh/saved"
)

// givenBytesMax bounds a secret that is read for a flag: an invite has 8 KiB at most.
const givenBytesMax = 64 << 10

// ErrNothingGiven says that there was no secret where it was to be read.
var ErrNothingGiven = errors.New("there is nothing in it")

// Given is the secret that a flag names: "-" is a line of stdin, which a
// person at a terminal is asked for, "@FILE" is what a file holds, and all else is the secret itself.
func Given(ctx context.Context, in io.Reader, errw io.Writer, flag, value string) (string, error) {
	name, file := strings.CutPrefix(value, "@")
	switch {
	case value == "-":
		line, err := askFor(ctx, in, errw, flag)
		if err == nil && line == "" {
			err = ErrNothingGiven
		}
		if err != nil {
			return "", fmt.Errorf("--%s -: read it from stdin: %w", flag, err)
		}
		return line, nil
	case file:
		data, err := readSmall(name)
		if err == nil {
			data, err = saved.Text(data)
		}
		secret := strings.TrimSpace(string(data))
		if err == nil && secret == "" {
			err = ErrNothingGiven
		}
		if err != nil {
			return "", fmt.Errorf("--%s @%s: %w", flag, name, err)
		}
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o044 != 0 && runtime.GOOS != "windows" {
			fmt.Fprintf(errw, "note: others on this machine can read %s: chmod 600 %s\n", name, ShellWord(name))
		}
		return secret, nil
	}
	return value, nil
}

// readSmall reads a file that should be small.
func readSmall(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close() // it is only read
	data, err := io.ReadAll(io.LimitReader(f, givenBytesMax+1))
	if err == nil && len(data) > givenBytesMax {
		err = fmt.Errorf("it has more than %d KiB", givenBytesMax>>10)
	}
	return data, err
}

// askFor reads a line of stdin, and no byte more: what follows is somebody else's. On a
// terminal it says what it waits for, and does not show what is typed or pasted.
func askFor(ctx context.Context, in io.Reader, errw io.Writer, flag string) (string, error) {
	if f, ok := in.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return readHidden(ctx, f, errw, "Paste the "+secretName(flag)+" (it is not shown) and press Enter: ")
	}
	var line []byte
	for one := make([]byte, 1); len(line) <= givenBytesMax; {
		n, err := in.Read(one)
		if n == 1 && one[0] != '\n' {
			line = append(line, one[0])
			continue
		}
		if n == 1 || errors.Is(err, io.EOF) {
			return strings.TrimSpace(string(bytes.TrimPrefix(line, []byte("\ufeff")))), nil
		}
		if err != nil {
			return "", err
		}
	}
	return "", fmt.Errorf("the line has more than %d KiB", givenBytesMax>>10)
}

// readHidden asks for a line on a terminal. The terminal is raw meanwhile: else it would cut
// a line of more than 4,095 bytes, or 1,023 on macOS, and an invite can be longer.
func readHidden(ctx context.Context, in *os.File, out io.Writer, prompt string) (string, error) {
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(int(in.Fd()), before) }() // it was just changed the same way
	type answer struct {
		line string
		err  error
	}
	answered := make(chan answer, 1)
	go func() {
		line, err := term.NewTerminal(struct {
			io.Reader
			io.Writer
		}{in, out}, "").ReadPassword(prompt)
		if errors.Is(err, io.EOF) { // Ctrl-C, or Ctrl-D
			err = context.Canceled
			fmt.Fprint(out, "\r\n")
		}
		answered <- answer{strings.TrimSpace(line), err}
	}()
	select {
	case a := <-answered:
		return a.line, a.err
	case <-ctx.Done(): // the process ends, and the reader with it
		return "", ctx.Err()
	}
}

// secretName is what people call the value of a secret flag.
func secretName(flag string) string {
	if flag == "join" {
		return "invite"
	}
	return "API key"
}

// startersMax bounds how many processes above this one are looked at.
const startersMax = 16

// WarnShown says which of the processes that started this one still show a secret in their
// arguments, as sudo does: only this process's own can be blanked.
func WarnShown(errw io.Writer, flag string, values ...string) {
	pid := os.Getppid()
	for range startersMax {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if err != nil || pid <= 1 {
			return
		}
		for _, value := range values {
			if len(value) > 1 && value[0] != '@' && bytes.Contains(line, []byte(value)) {
				program, _, _ := bytes.Cut(line, []byte{0})
				fmt.Fprintf(errw, "note: %s (process %d) shows the %s to everybody on this machine for as long as it runs; --%s - asks for it, --%s @FILE reads it\n", program, pid, secretName(flag), flag, flag)
				return
			}
		}
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // one that has ended shows nothing
		if _, err := fmt.Sscanf(string(stat[bytes.LastIndexByte(stat, ')')+1:]), " %c %d", new(rune), &pid); err != nil {
			return
		}
	}
}

// ShellWord is s as one word of a shell's command line.
func ShellWord(s string) string {
	if s != "" && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@%+=,") == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
