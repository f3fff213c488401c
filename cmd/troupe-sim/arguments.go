package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// withTwoDashes rewrites flags such as -seed, as Go's tools spell them, to --seed. It leaves the
// values of flags, everything after --, and the arguments of a user's program as they are.
func withTwoDashes(root *cobra.Command, arguments []string) []string {
	c := root
	if len(arguments) > 0 {
		if below, _, err := root.Find(arguments[:1]); err == nil {
			c = below
		}
	}
	all := append([]string{}, arguments...) // for nil, cobra would use os.Args
	if c.DisableFlagParsing {
		return all
	}
	c.InitDefaultHelpFlag()
	first := 0
	if c != root {
		first = 1
	}
	for i := first; i < len(all) && all[i] != "--"; i++ {
		if !strings.HasPrefix(all[i], "-") && !interspersed(c) {
			break
		}
		name, _, hasValue := strings.Cut(strings.TrimLeft(all[i], "-"), "=")
		flag := c.Flags().Lookup(name)
		if flag == nil || !strings.HasPrefix(all[i], "-") {
			continue
		}
		if !strings.HasPrefix(all[i], "--") {
			all[i] = "-" + all[i]
		}
		if !hasValue && flag.NoOptDefVal == "" {
			i++
		}
	}
	return all
}

// interspersed reports whether a command accepts flags after its first argument. pflag has no
// getter for that, so it parses an example.
func interspersed(c *cobra.Command) bool {
	probe := *c.Flags()
	return probe.Parse([]string{"argument", "--"}) == nil && probe.NArg() == 1
}

// markUsageErrors makes every command's error for invalid arguments a usage error.
func markUsageErrors(c *cobra.Command) {
	if !c.Runnable() && c.HasSubCommands() { // cobra would print the help and succeed
		c.Args, c.RunE = noArguments, func(c *cobra.Command, _ []string) error { return c.Help() }
	}
	if validate := c.Args; validate != nil {
		c.Args = func(c *cobra.Command, arguments []string) error { return asUsageError(validate(c, arguments)) }
	}
	for _, below := range c.Commands() {
		markUsageErrors(below)
	}
}

// noArguments rejects an argument, with a hint about what may have been meant.
func noArguments(c *cobra.Command, arguments []string) error {
	if len(arguments) == 0 {
		return nil
	}
	word := arguments[0]
	hint := "see `" + c.CommandPath() + " --help`"
	if near := c.SuggestionsFor(word); len(near) > 0 {
		hint = "did you mean " + strings.Join(near, " or ") + "?"
	}
	if !c.HasParent() {
		if info, err := os.Stat(word); err == nil && info.Mode().IsRegular() {
			hint = "to run a scenario file, use --scenario " + shellQuote(word)
		} else if word != "" && strings.Trim(word, "0123456789") == "" {
			hint = "to run a seed, use --seed " + word
		}
	}
	return fmt.Errorf("unknown command %q; %s", word, hint)
}

// flagError makes an error from parsing flags a usage error, and suggests flags with a similar
// spelling.
func flagError(c *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return asUsageError(err)
	}
	name := unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); len(letters) > 1 { // a long name with one dash
		name, _, _ = strings.Cut(letters, "=")
		err = fmt.Errorf("unknown flag: -%s", name)
	}
	var names cobra.Command
	c.Flags().VisitAll(func(f *pflag.Flag) {
		names.AddCommand(&cobra.Command{
			Use: f.Name, Hidden: f.Hidden, SuggestFor: relatedFlags[f.Name], Run: func(*cobra.Command, []string) {},
		})
	})
	for distance := 1; distance <= min(2, len(name)/2); distance++ { // the closest ones first
		names.SuggestionsMinimumDistance = distance
		if near := slices.Compact(names.SuggestionsFor(name)); len(near) > 0 {
			return asUsageError(fmt.Errorf("%w; did you mean --%s?", err, strings.Join(near, " or --")))
		}
	}
	return asUsageError(fmt.Errorf("%w; see `%s --help`", err, c.CommandPath()))
}

// relatedFlags lists, for a flag, the names that other tools give it.
var relatedFlags = map[string][]string{
	"nodes": {"brokers"}, "length": {"duration", "time"}, "seeds": {"runs", "count"}, "html": {"timeline"},
	"scenario": {"file", "script"}, "jobs": {"parallel"}, "json": {"output", "format"},
}
