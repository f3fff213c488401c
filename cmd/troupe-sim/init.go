package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe-sim/internal/gotest"
)

const initManual = `Make the Go module of the current directory use Troupe's source, so that its tests can import
troupe/simulation/simtest. Troupe's module is not on a module proxy, so go.mod needs a replace directive. This
command adds it and runs "go mod tidy". Run it after you have written a test. If Troupe needs a newer version of a
module that you use, Go upgrades it; the command prints each change, and how to undo it.

SOURCE is a checkout of Troupe. The default is the source that came with this program: share/troupe/src below the
prefix that it was installed in, or the checkout that it was built in. A relative path stays relative in go.mod.
To build on machines without Troupe, run "go mod vendor" afterwards.`

func initCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init [SOURCE]",
		Short: "Add package simtest to your Go module",
		Long:  initManual,
		Example: `  troupe-sim init            # use the source that came with troupe-sim
  troupe-sim init ../troupe  # use a checkout`,
		Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
		RunE: func(c *cobra.Command, args []string) error {
			source, err := troupeSource(args)
			if err != nil {
				return err
			}
			return interruptibly(c, func(ctx context.Context) error { return gotest.Init(ctx, source, c.OutOrStdout()) })
		},
	}
}

// troupeSource returns the argument, or else the source that came with this program.
func troupeSource(args []string) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	return gotest.FindSource(self)
}
