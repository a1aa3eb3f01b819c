package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/internal/cli"
)

// subcommands lists every command, in the order of the help text.
func subcommands(a *app) []*cobra.Command {
	return slices.Concat([]*cobra.Command{
		newUpCommand(a),
		newServiceCommand(a),
		newInviteCommand(a),
		newOpenCommand(a),
		newStatusCommand(a),
		newTopCommand(a),
		newWorkersCommand(a),
		newWorkerCommand(a),
		newDoctorCommand(a),
		newRunCommand(a),
		newTestCommand(a),
		newBenchCommand(a),
		newSubmitCommand(a),
		newTasksCommand(a),
		newTaskCommand(a),
		newWhyCommand(a),
		newCancelCommand(a),
		newRerunCommand(a),
		newWaitCommand(a),
		newLogsCommand(a),
		newArtifactsCommand(a),
		newSQLCommand(a),
		newCompareCommand(a),
		newTrendCommand(a),
		newKeyCommand(a),
		newTokenCommand(a),
		newSecretCommand(a), newSharesCommand(a), newShareCommand(a), newResourceCommand(a), newAuditCommand(a),
		newDrainCommand(a),
		newUndrainCommand(a),
		newBanCommand(a),
		newBackupCommand(a), newPruneCommand(a),
		newRestoreCommand(a),
		newRecoverCommand(a),
		newVersionCommand(a),
		newInternalCommand(a),
	}, sweepCommands(a), scheduleCommands(a), lendCommands(a), webhookCommands(a), upgradeCommands(a), labCommands(a), ciCommands(a))
}

// newRootCommand is the whole command tree. Flags of the root are the global
// ones; each command sees them, and every flag also in the environment.
func newRootCommand(a *app) *cobra.Command {
	root := &cobra.Command{
		Use:   "labmesh",
		Short: "One fault-tolerant test and benchmark mesh from the machines of a lab",
		Long: `labmesh turns the odd machines of a lab into one fault-tolerant mesh that runs
tests and benchmarks and keeps every result in SQL.

Results go to stdout, everything else to stderr. Every flag is also in the
environment as LABMESH_<NAME>, e.g. LABMESH_API_KEY for --api-key.

Exit codes: 0 done, 1 the work failed (run: the program's own code), 2 bad usage
or input, 3 no node or no leader, 4 not permitted, 124 timed out waiting.`,
		Example: `  labmesh up                             # this machine becomes a mesh of one
  labmesh run -- echo hello              # run a program on it
  labmesh invite                         # what the next machine passes to up --join`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asked, _ := cmd.Flags().GetBool("version"); asked {
				return printVersion(a)
			}
			return cmd.Help()
		},

		SuggestionsMinimumDistance: 2,
		PersistentPreRunE: func(cmd *cobra.Command, words []string) (err error) {
			if cmd.Name() == cobra.ShellCompRequestCmd {
				a.began = true
				a.offer(cmd.Root())
				return nil
			}
			if err := cli.FlagsFromEnv(cmd, a.lookup); err != nil {
				return err
			}
			a.began, a.interrupted = true, cmd.Context().Done()
			if a.key, err = given(cmd.Context(), a, "api-key", a.key); err != nil {
				return err
			}
			if err = a.wholeNames(cmd, words); err == nil {
				a.noteLimits(cmd)
				a.noteScript(cmd, words)
			}
			return err
		},
	}
	root.Flags().Bool("version", false, "print the version of this binary")
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	flags := root.PersistentFlags()
	flags.StringVar(&a.addr, "addr", "", "talk to the node at this `URL` instead of this machine's")
	flags.StringVar(&a.key, "api-key", "", "the API `key` to show it; - reads it from stdin, @FILE from a file")
	flags.StringVar(&a.dataDir, "data-dir", "", "`directory` of this machine's node (default ~/.local/share/labmesh)")
	flags.BoolVar(&a.json, "json", false, "print results as JSON")
	flags.BoolVar(&a.noColor, "no-color", false, "no colours, also on a terminal")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return fmt.Errorf("%w; see `%s --help`", nearFlag(cmd, plainly(err)), cmd.CommandPath())
	})
	root.AddCommand(subcommands(a)...)
	inDays(root)
	completion(root)
	return root
}

// plainly says in words what the value of a flag should have been.
func plainly(err error) error {
	var wrong *pflag.InvalidValueError
	if !errors.As(err, &wrong) {
		return err
	}
	var should string
	switch wrong.GetFlag().Value.Type() {
	case "duration":
		should = "a time with its unit, such as 90s, 5m, 2h or 7d"
	case "int", "int64", "uint":
		should = "a whole number"
	case "float64":
		should = "a number"
	case "bool":
		should = "true or false"
	default:
		return err
	}
	return fmt.Errorf("--%s %s: it is %s", wrong.GetFlag().Name, wrong.GetValue(), should)
}

// nearFlag adds to an error about a flag that is not there those that may have been meant.
func nearFlag(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) || len(unknown.GetSpecifiedName()) < 2 {
		return err
	}
	asked := unknown.GetSpecifiedName()
	var near, like []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch {
		case f.Hidden:
		case closeTo(f.Name, asked):
			near = append(near, "--"+f.Name)
		case slices.Contains(strings.Split(f.Name, "-"), asked):
			like = append(like, "--"+f.Name)
		}
	})
	if near = append(near, like...); len(near) == 0 {
		return err
	}
	return fmt.Errorf("%w: did you mean %s?", err, strings.Join(near, " or "))
}

// closeTo reports whether one letter makes the difference between two words, or two that stand side by side.
func closeTo(a, b string) bool {
	if len(a) < len(b) {
		a, b = b, a
	}
	i, j := 0, 0
	for i < len(b) && a[i] == b[i] {
		i++
	}
	for j < len(b)-i && a[len(a)-1-j] == b[len(b)-1-j] {
		j++
	}
	rest, other := a[i:len(a)-j], b[i:len(b)-j]
	return len(rest) <= 1 || len(rest) == 2 && len(other) == 2 && rest[0] == other[1] && rest[1] == other[0]
}

// inDays has all flags that are times take days and weeks, too.
func inDays(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			f.Value = daysFlag{f.Value}
			f.DefValue = strings.TrimPrefix(f.DefValue, "0s") // none is no default to show
		}
	})
	for _, sub := range c.Commands() {
		inDays(sub)
	}
}

// daysFlag is a flag that is a time, as [labmesh.ParseDuration] reads it.
type daysFlag struct{ pflag.Value }

// Set reads the flag.
func (f daysFlag) Set(text string) error {
	d, err := labmesh.ParseDuration(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// completion adds cobra's command of that name, with examples and without its
// patience for words that it does not know.
func completion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.Example = "  source <(labmesh completion bash)\n  labmesh completion zsh > _labmesh"
			c.Args = noCommand
			c.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
			for _, shell := range c.Commands() {
				shell.Example = "  labmesh completion " + shell.Name()
			}
		}
	}
}

// elsewhere are words by which other programs do what labmesh does, too.
var elsewhere = map[string]string{
	"ps": listsTasks, "ls": listsTasks, "list": listsTasks, "jobs": listsTasks, "queue": listsTasks,
	"nodes": listsWorkers, "machines": listsWorkers, "hosts": listsWorkers,
	"stop": endsBoth, "kill": endsBoth, "down": endsBoth, "rm": endsBoth, "delete": endsBoth,
	"start": "labmesh up starts the node of this machine, labmesh run a program", "serve": startsNode, "node": startsNode, "init": startsNode, "server": startsNode,
	"join": "labmesh up --join - joins a mesh", "leave": "Ctrl-C in the terminal of labmesh up has a node leave, labmesh ban for ever",
	"exec": "labmesh run -- PROG runs a program", "ssh": "labmesh run -- PROG runs a program", "result": "labmesh results shows those of a sweep, labmesh task ID that of a task",
	"log": "labmesh logs ID prints what a task printed", "tail": "labmesh logs -f ID follows what a task prints", "retry": "labmesh rerun ID submits a task once more",
	"dashboard": "labmesh open opens the dashboard", "web": "labmesh open opens the dashboard", "login": "labmesh open logs a browser in; commands find the node of this machine, or take --addr and --api-key",
}

const (
	listsTasks   = "labmesh tasks lists the tasks, labmesh workers the machines"
	listsWorkers = "labmesh workers lists the machines"
	startsNode   = "labmesh up starts the node of this machine"
	endsBoth     = "labmesh cancel ends tasks, and Ctrl-C in its terminal the node of this machine"
)

// noCommand refuses words after a command that only has subcommands.
func noCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	message := fmt.Sprintf("there is no command %q", args[0])
	if does := elsewhere[args[0]]; does != "" && !cmd.HasParent() {
		return fmt.Errorf("%s: %s; see `%s --help`", message, does, cmd.CommandPath())
	}
	near := slices.DeleteFunc(cmd.SuggestionsFor(args[0]), func(name string) bool { return name == "ban" || name == "recover" }) // what cannot be undone is nobody's typo
	if len(near) > 0 {
		message += ": did you mean " + strings.Join(near, " or ") + "?"
	}
	return fmt.Errorf("%s; see `%s --help`", message, cmd.CommandPath())
}

// args wraps a check on positional arguments so that its error says how the
// command is called.
func args(check cobra.PositionalArgs, want string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, given []string) error {
		if check(cmd, given) == nil && (len(given) == 0 || given[0] != "") {
			return nil
		}
		return fmt.Errorf("%s: %s; see `%s --help`", cmd.Name(), want, cmd.CommandPath())
	}
}

// asFlag puts a flag in the place of the field that a refusal names: the command line says what the API would, before anything is sent.
func asFlag(err error, flags map[string]string) error {
	var refused *labmesh.Error
	if errors.As(err, &refused) {
		if says, ok := strings.CutPrefix(refused.Message, refused.Field+": "); ok && flags[refused.Field] != "" {
			return usagef("--%s: %s", flags[refused.Field], says)
		}
	}
	return usageError{err}
}
