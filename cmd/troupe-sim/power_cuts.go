package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"troupe/simulation/real"
)

// maxPowerCuts is about a day of them.
const maxPowerCuts = 10_000

// checkPowerCuts validates --power-cuts and the flags that go with it.
func (f *flags) checkPowerCuts(c *cobra.Command) error {
	if !c.Flags().Changed("power-cuts") {
		if f.fileSystem != "" {
			return errors.New("--file-system needs --power-cuts")
		}
		return nil
	}
	for _, other := range []string{"study", "real", "growth", "upgrade", "seeds"} {
		if c.Flags().Changed(other) {
			return fmt.Errorf("--%s cannot be used with --power-cuts", other)
		}
	}
	switch {
	case f.powerCuts < 1 || f.powerCuts > maxPowerCuts:
		return fmt.Errorf("invalid value %d for --power-cuts: must be from 1 to %d", f.powerCuts, maxPowerCuts)
	case f.fileSystem != "" && f.fileSystem != "xfs" && f.fileSystem != "ext4":
		return fmt.Errorf("invalid value %q for --file-system: must be xfs or ext4", f.fileSystem)
	case f.nodes != 0 && f.nodes != 1 && f.nodes != 3:
		return fmt.Errorf("invalid value %d for --nodes: must be 1 or 3 with --power-cuts", f.nodes)
	}
	return nil
}

// cutPower runs one cluster after another on emulated devices, with consecutive seeds, until one fails.
func (f *flags) cutPower(c *cobra.Command, p printer) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	all := real.Devices{
		Program: filepath.Join(filepath.Dir(self), "volume"), FileSystem: f.fileSystem, Brokers: f.nodes, Cuts: f.powerCuts,
	}
	if _, err := os.Stat(all.Program); err != nil {
		return fmt.Errorf("%w; make torture-devices builds it in Troupe's source tree", err)
	}
	if !c.Flags().Changed("seed") {
		f.seed = uint64(rand.Uint32())
	}
	notices := p.out
	if p.json {
		notices = c.ErrOrStderr()
	}
	reported := map[string]bool{}
	for _, d := range all.Split() {
		interrupted := false
		err := f.processes(p, true, 0, func(ctx context.Context, c real.Config) (*real.Report, error) {
			defer func() { interrupted = ctx.Err() != nil }()
			return d.Run(ctx, c)
		})
		if u, ok := errors.AsType[*real.UnavailableError](err); ok {
			if err = nil; !reported[u.Reason] {
				reported[u.Reason], err = true, reportUnavailable(notices, u)
			}
		}
		if err != nil {
			return err
		}
		if interrupted {
			return errors.New("interrupted before all power cuts were checked")
		}
		f.seed++
	}
	return nil
}

// reportUnavailable prints why a run cannot take place, or returns an error if it must.
func reportUnavailable(out io.Writer, u *real.UnavailableError) error {
	switch {
	case !u.Missing:
		fmt.Fprintf(out, "UNSUPPORTED: torture-devices: %v\n", u)
	case strict():
		return u
	default:
		fmt.Fprintf(out, "skipped    power cuts: %v\n", u)
	}
	return nil
}
