// Package cli has what the command lines of labmesh and labmesh-worker share: flags in the environment, flags that
// hold secrets, exit codes and the version. It needs no cgo and knows nothing of nodes.
package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// EnvPrefix begins the variables of labmesh.
const EnvPrefix = "LABMESH_"

// EnvName is the environment variable that stands for a flag.
func EnvName(flag string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// taskNames are flags whose variables tell a task of itself, where one runs.
var taskNames = map[string]bool{"attempt": true, "worker-id": true, "hostname": true}

// ofNode are flags whose variables are a node's, and say something else there.
var ofNode = map[string]bool{"python": true}

// FlagsFromEnv sets every flag of cmd that was not given from its environment
// variable. Flags that may be given several times take values with commas between.
func FlagsFromEnv(cmd *cobra.Command, lookup func(string) (string, bool)) error {
	var errs []error
	_, inTask := lookup("LABMESH_TASK_ID")
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Changed || f.Name == "help" || f.Name == "version" || ofNode[f.Name] || inTask && taskNames[f.Name] {
			return
		}
		value, ok := lookup(EnvName(f.Name))
		if !ok || value == "" {
			return
		}
		values := []string{value}
		if f.Value.Type() == "stringArray" {
			values = strings.Split(value, ",")
		}
		for _, v := range values {
			if err := cmd.Flags().Set(f.Name, v); err != nil {
				errs = append(errs, fmt.Errorf("%s=%q in the environment: not a value for --%s", EnvName(f.Name), value, f.Name))
				return
			}
		}
	})
	return errors.Join(errs...)
}
