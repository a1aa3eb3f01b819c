package cli

import (
	"encoding/base64"
	"os"
	"runtime"
	"slices"
	"strings"
	"unsafe"
)

// secretFlags are the flags whose values are secrets, also where they stand in the environment.
var secretFlags = []string{"join", "api-key"}

// InviteMark begins an invite.
const InviteMark = "labmesh1:"

// SecretMarks begin what is a secret wherever it stands: an invite, an API key.
var SecretMarks = []string{InviteMark, "lmk_"}

// HandedEnv is the variable in which this program hands itself its arguments when it
// starts again and they hold a secret: everybody on a machine can list arguments.
const HandedEnv = EnvPrefix + "ARGUMENTS"

// HideSecrets returns the arguments of this process, and blanks the secrets among them where
// the system shows them: in the list of processes (ps), and in /proc/PID/environ, which
// tasks of the same user can read. It is for os.Args alone, and main's first step.
func HideSecrets(shown []string) []string {
	args := make([]string, len(shown))
	for i, s := range shown {
		args[i] = strings.Clone(s)
	}
	for i, from := range secretsIn(args) {
		if from >= 0 {
			blank(shown[i][from:])
		}
	}
	if len(shown) > 0 && runtime.GOOS == "linux" {
		hideEnviron(shown[len(shown)-1])
	}
	if handed, ok := os.LookupEnv(HandedEnv); ok {
		_ = os.Unsetenv(HandedEnv) // it can only fail for a name that is none
		if data, err := base64.StdEncoding.DecodeString(handed); err == nil {
			return strings.Split(string(data), "\x00")
		}
	}
	return args
}

// secretsIn says for each argument from which byte on it is a secret; -1 for none.
func secretsIn(args []string) []int {
	from := make([]int, len(args))
	value, ended := false, false // the argument is the value of a secret flag; "--" has been
	for i, arg := range args {
		from[i] = -1
		switch name, v, given := strings.Cut(arg, "="); {
		case value:
			from[i], value = 0, false
		case arg == "--":
			ended = true
		case !ended && strings.HasPrefix(name, "--") && slices.Contains(secretFlags, name[2:]):
			if value = !given; given {
				from[i] = len(arg) - len(v)
			}
		}
		if at := from[i]; at >= 0 && (arg[at:] == "" || arg[at:] == "-" || arg[at] == '@') { // it says where the secret is
			from[i] = -1
		}
		for _, mark := range SecretMarks {
			if at := strings.Index(arg, mark); at >= 0 && (from[i] < 0 || at < from[i]) {
				from[i] = at
			}
		}
	}
	return from
}

// blank makes "-" of a word that lies in the memory of the arguments or the environment.
func blank(word string) {
	if word == "" {
		return
	}
	memory := unsafe.Slice(unsafe.StringData(word), len(word))
	memory[0] = '-'
	clear(memory[1:])
}

// hideEnviron blanks the secrets of the environment as this process was given it, which
// on Linux lies behind the last argument. What os.Getenv says is a copy.
func hideEnviron(last string) {
	start := unsafe.StringData(last)
	if start == nil {
		return
	}
	for p := unsafe.Add(unsafe.Pointer(start), len(last)+1); ; {
		length := 0
		for *(*byte)(unsafe.Add(p, length)) != 0 {
			length++
		}
		name, value, ok := strings.Cut(unsafe.String((*byte)(p), length), "=")
		if !ok { // the environment ends here
			return
		}
		if name == HandedEnv || slices.ContainsFunc(secretFlags, func(flag string) bool { return name == EnvName(flag) }) {
			blank(value)
		}
		p = unsafe.Add(p, length+1)
	}
}

// ForgetSecrets has the processes that this one starts not inherit its secrets.
func ForgetSecrets() {
	for _, flag := range secretFlags {
		_ = os.Unsetenv(EnvName(flag)) // it can only fail for a name that is none
	}
}

// HandOver is the arguments and the environment for this program when it starts again.
func HandOver(args, environ []string) (shown, env []string) {
	shown = slices.Clone(args)
	secret := false
	for i, from := range secretsIn(args) {
		if from >= 0 {
			shown[i], secret = args[i][:from]+"-", true
		}
	}
	if !secret {
		return args, environ
	}
	return shown, append(slices.Clip(environ), HandedEnv+"="+base64.StdEncoding.EncodeToString([]byte(strings.Join(args, "\x00"))))
}
