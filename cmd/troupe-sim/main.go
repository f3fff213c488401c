package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/internal/manual"
	"troupe/simulation/real"
)

// The exit codes.
const (
	exitFailed = 1
	exitUsage  = 2
)

// A simulation creates much garbage and has a small live heap. Collecting less often makes it a
// fifth faster.
const gcPercent = 400

func main() {
	debug.SetGCPercent(gcPercent)
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// run executes one command line and returns its exit code.
func run(arguments []string, out, problems io.Writer) int {
	root := command()
	root.SetOut(out)
	root.SetErr(problems)
	root.InitDefaultCompletionCmd() // it captures the output, which must therefore be set first
	markUsageErrors(root)
	root.SetArgs(withTwoDashes(root, arguments))
	err := root.Execute()
	if err == nil {
		return 0
	}
	if !errors.Is(err, errReported) {
		printError(problems, err)
	}
	if errors.As(err, new(*usageError)) {
		return exitUsage
	}
	return exitFailed
}

// printError prints an error. Each invalid line of a scenario gets a line with the program's name.
func printError(out io.Writer, err error) {
	text := strings.ReplaceAll(err.Error(), "\nscenario ", "\ntroupe-sim: scenario ")
	fmt.Fprintln(out, "troupe-sim:", text)
}

func command() *cobra.Command {
	var f flags
	c := &cobra.Command{
		Use:                        "troupe-sim",
		Short:                      "Test Troupe, or your own application, in a simulated cluster with injected faults",
		Long:                       description,
		Example:                    examples,
		Args:                       noArguments,
		SuggestionsMinimumDistance: 2,
		SilenceUsage:               true,
		SilenceErrors:              true,
		RunE:                       func(c *cobra.Command, _ []string) error { return f.run(c) },
	}
	c.SetFlagErrorFunc(flagError)
	c.SetUsageTemplate(strings.ReplaceAll(c.UsageTemplate(), ".FlagUsages ", fmt.Sprintf(".FlagUsagesWrapped %d ", helpWidth)))
	f.declare(c)
	c.AddCommand(subcommands()...)
	c.AddCommand(versionCommand(), manual.Command(c.Name()))
	return c
}

// run does what the flags select.
func (f *flags) run(c *cobra.Command) error {
	p := printer{out: c.OutOrStdout(), json: f.json, verbose: f.verbose}
	switch {
	case f.version:
		return p.version()
	case f.faults == list:
		p.faults()
		return nil
	case f.scenario == list:
		p.scenario()
		return nil
	}
	if err := f.check(c); err != nil {
		return err
	}
	switch {
	case f.worker:
		return work(c.InOrStdin(), c.OutOrStdout())
	case f.study != "":
		return f.runStudy(p)
	case c.Flags().Changed("real"):
		return f.torture(p, c.Flags().Changed("seed"))
	case f.powerCuts > 0:
		return f.cutPower(c, p)
	case f.growth:
		return f.processes(p, c.Flags().Changed("seed"), quietTime, real.Grow)
	case f.upgrade:
		return f.processes(p, c.Flags().Changed("seed"), quietTime/5, real.Upgrade)
	case c.Flags().Changed("seeds") && !(f.seeds == 1 && f.trace):
		if f.trace {
			fmt.Fprintln(c.ErrOrStderr(), "troupe-sim: --trace has no effect with --seeds; replay one seed with --seed")
		}
		return f.many(p)
	}
	return f.one(p)
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version and build commit",
		Args:  cobra.NoArgs,
		RunE:  func(c *cobra.Command, _ []string) error { return printer{out: c.OutOrStdout()}.version() },
	}
}
