package main

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/bench"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/internal/cli"
)

const (
	completedMax = 50                     // things that a shell is offered
	completeTime = 400 * time.Millisecond // for a node that does not answer: somebody has pressed a key and waits
)

// takesFiles is in the names of values that are files or programs here.
var takesFiles = regexp.MustCompile(`FILE|PATH|PROG|DIR`)

// words are the values of flags that have few, by the flag, or by the command and the flag.
var words = map[string]func() []string{
	"--status": func() []string { return texts(labmesh.Phases()) }, "--type": func() []string { return texts(labmesh.Kinds()) }, "--allow-tasks": func() []string { return texts(labmesh.Kinds()) },
	"--sandbox": func() []string { return texts(labmesh.Sandboxes()) }, "key create --role": func() []string { return texts(labmesh.KeyRoles()) }, "invite --role": list("node worker"),
	"--stream": list("stdout stderr"), "--missed": list("once skip all"), "--after-when": list("ok failed any"), "--on-disconnect": list("stop keep 10m"),
	"--log-level": list("debug info warn error"), "--log-format": list("text json"), "--on-stop": list("auto stop keep"), "--raft-profile": list("fast wan"),
	"--discovery": list("invite book mdns dht none"), "--unasked-devices": list("free hide"), "--format": list("table json csv parquet"), "trend --format": list("table json csv"),
	"--framework": list("pytest unittest go"), "--together": list("class file"), "--show": list("skipped xfailed xpassed passed warnings"),
	"--precision": bench.Precisions, "--engine": bench.Engines, "--source": bench.Sources, "--cast": list("native autocast"), "--fallback": list("fp32"),
	"--each": list("worker device gpu.name"), "--model": modelNames, "bench": modelNames, "trend": modelNames,
}

func list(text string) func() []string { return func() []string { return strings.Fields(text) } }

func texts[S ~string](words []S) (out []string) {
	for _, w := range words {
		out = append(out, string(w))
	}
	return out
}

// asked are values that a node knows, by the flag, or by the command.
var asked = map[string]func(context.Context, *client.Client) ([]cobra.Completion, error){
	"--label": completeLabels, "--hardware": completeHardware, "--secret": completeSecrets, "secret rm": completeSecrets, "secret set": completeSecrets,
	"share set": completeProjects, "--project": completeProjects, "--resource": completeResources, "resource set": completeResources,
}

// offer prepares what a shell is offered when somebody presses the tab key: ids with their names, words, and files where files go.
func (a *app) offer(c *cobra.Command) {
	for _, sub := range c.Commands() {
		a.offer(sub)
	}
	if c.ValidArgsFunction == nil && !takesFiles.MatchString(c.Use) {
		c.ValidArgsFunction = a.offered(nil)
	}
	flags := c.Flags()
	if !c.HasParent() {
		flags = c.PersistentFlags()
	}
	flags.VisitAll(func(f *pflag.Flag) {
		switch value, _ := pflag.UnquoteUsage(f); {
		case strings.EqualFold(value, "directory"):
			f.Annotations = map[string][]string{cobra.BashCompSubdirsInDir: {}}
		case !takesFiles.MatchString(strings.ToUpper(value)): // else a shell offers files
			_ = c.RegisterFlagCompletionFunc(f.Name, a.offered(f)) // it can only fail for one that has its own
		}
	})
}

// offered is what there is for the arguments of a command, or for one of its flags.
func (a *app) offered(f *pflag.Flag) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		const how = cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
		if f == nil && len(given) > 0 && !strings.Contains(cmd.Use, "…") {
			return nil, how
		}
		_, path, _ := strings.Cut(cmd.CommandPath(), " ")
		keys, before := []string{path}, ""
		if f != nil {
			keys = []string{path + " --" + f.Name, "--" + f.Name}
		}
		if path == artifactsOf || f != nil && f.Value.Type() == "stringSlice" { // of a list the last is completed
			i := strings.LastIndexByte(begun, ',') + 1
			before, begun = begun[:i], begun[i:]
		}
		for _, key := range keys {
			if words[key] != nil {
				return beginning(words[key](), before, begun), how
			}
		}
		n := namingOf(cmd, f)
		if path == artifactsOf && f == nil && len(given) == 0 {
			n = aTask
		}
		i := slices.IndexFunc(keys, func(key string) bool { return asked[key] != nil })
		if n == nil && i < 0 || cli.FlagsFromEnv(cmd, a.lookup) != nil {
			return nil, how
		}
		if strings.HasPrefix(a.key, "@") {
			a.key, _ = cli.Given(cmd.Context(), a.in, a.err, "api-key", a.key)
		}
		c, err := a.client()
		if err != nil {
			return nil, how // there is no node to ask
		}
		defer c.Close()
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTime)
		defer cancel()
		if n != nil {
			return n.complete(ctx, c, before, begun), how
		}
		all, _ := asked[keys[i]](ctx, c) // without an answer there is nothing to offer
		return beginning(all, before, begun), how
	}
}

// artifactsOf is the command whose first argument is a list of tasks, unless flags choose them.
const artifactsOf = "artifacts"

// beginning are those of all that go on from what was typed.
func beginning(all []cobra.Completion, before, begun string) (found []cobra.Completion) {
	for _, w := range all {
		if strings.HasPrefix(w, begun) && len(found) < completedMax {
			found = append(found, before+w)
		}
	}
	return found
}

// complete offers ids, the newest first. Of a long one it is the end that tells it from others, unless its beginning was typed.
func (n *naming) complete(ctx context.Context, c *client.Client, before, begun string) (found []cobra.Completion) {
	all, _, _ := n.like(ctx, c, begun, 4*completedMax) // as above
	for i := len(all) - 1; i >= 0 && len(found) < completedMax; i-- {
		t := &all[i]
		forms := []string{shortID(labmesh.TaskID(t.id)), t.id}
		if n != aTask && n != aSuite { // many have the same name
			forms = append(forms, t.name)
		}
		if n == aSweep {
			slices.Reverse(forms)
		}
		if i := slices.IndexFunc(forms, func(form string) bool { return form != "" && strings.HasPrefix(form, begun) }); i >= 0 {
			found = append(found, cobra.CompletionWithDesc(before+forms[i], t.says()))
		}
	}
	return found
}

func completeLabels(ctx context.Context, c *client.Client) (found []cobra.Completion, err error) {
	page, err := c.Tasks(ctx, client.TaskQuery{Newest: true, Limit: api.PageMax})
	seen := map[string]bool{}
	for i := len(page.Tasks) - 1; i >= 0; i-- {
		for _, k := range sortedKeys(page.Tasks[i].Labels) {
			if l := k + "=" + page.Tasks[i].Labels[k]; !seen[l] {
				seen[l] = true
				found = append(found, l)
			}
		}
	}
	return found, err
}

func completeHardware(ctx context.Context, c *client.Client) (found []cobra.Completion, err error) {
	workers, err := c.Workers(ctx)
	seen := map[string]bool{}
	for _, w := range workers {
		for _, word := range w.Capabilities.Hardware {
			if !seen[word] {
				seen[word] = true
				found = append(found, word)
			}
		}
	}
	return found, err
}

func completeSecrets(ctx context.Context, c *client.Client) (found []cobra.Completion, err error) {
	secrets, err := c.Secrets(ctx)
	for _, s := range secrets {
		found = append(found, s.Name)
	}
	return found, err
}

func completeProjects(ctx context.Context, c *client.Client) (found []cobra.Completion, err error) {
	projects, err := c.Shares(ctx)
	for _, p := range projects {
		if p.Project != "" {
			found = append(found, p.Project)
		}
	}
	return found, err
}

func completeResources(ctx context.Context, c *client.Client) (found []cobra.Completion, err error) {
	resources, err := c.Resources(ctx)
	for _, r := range resources {
		found = append(found, r.Name)
	}
	return found, err
}
