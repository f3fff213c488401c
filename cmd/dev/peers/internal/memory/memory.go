package memory

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
)

// clientMemory is the soft limit of this process, whose clients turn large records into garbage quickly.
const clientMemory = 768 << 20

// plan holds the flags.
type plan struct {
	troupe, directory string
	mixes             []mix
	limits, procs     []int
	duration, stall   time.Duration
	profile           bool
}

func parseFlags(arguments []string) (*plan, error) {
	p, flags := &plan{}, flag.NewFlagSet("peers memory", flag.ContinueOnError)
	flags.StringVar(&p.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&p.directory, "out", "", "directory for data and logs (default: a temporary directory)")
	rows := flags.String("rows", "all", "comma-separated loads; a+b runs two at once, together runs all at once: "+loadNames())
	limits := flags.String("limits", "256,512", "comma-separated memory limits, in MiB")
	procs := flags.String("procs", "2,16", "comma-separated values of the broker's GOMAXPROCS")
	flags.DurationVar(&p.duration, "duration", 3*time.Second, "minimum duration of a load, before and after the restart")
	flags.DurationVar(&p.stall, "stall", time.Minute, "time within which a request of each load must succeed")
	flags.BoolVar(&p.profile, "profile", false, "start the broker with --pprof, and print its address")
	if err := flags.Parse(arguments); err != nil {
		return nil, err
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case p.duration <= 0 || p.stall <= 0:
		return nil, errors.New("-duration and -stall must be positive")
	}
	var errs [3]error
	p.mixes, errs[0] = chooseMixes(*rows)
	p.limits, errs[1] = parseNumbers("-limits", *limits)
	p.procs, errs[2] = parseNumbers("-procs", *procs)
	return p, errors.Join(errs[:]...)
}

func parseNumbers(flag, list string) (numbers []int, err error) {
	for text := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%s accepts positive numbers, but not %q", flag, text)
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

// Run runs each mix of loads at each limit and GOMAXPROCS. A case that fails does not stop the others.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	p, err := parseFlags(arguments)
	if err != nil {
		return err
	}
	if _, err := os.Stat("/proc/self/status"); err != nil {
		return rig.Unavailablef("measuring memory needs Linux: %v", err)
	}
	if err := rig.CheckBuilt(p.troupe); err != nil {
		return err
	}
	if p.directory, err = rig.ResultsDirectory(p.directory); err != nil {
		return err
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(clientMemory))
	printHeader(out)
	cases, failed := 0, 0
	for _, m := range p.mixes {
		for _, limit := range p.limits {
			for _, procs := range p.procs {
				b := &broker{binary: p.troupe, limitMiB: limit, procs: procs, profile: p.profile,
					directory: filepath.Join(p.directory, fmt.Sprintf("%s-%d-%d", m.name, limit, procs))}
				r := p.runCase(ctx, b, m)
				if ctx.Err() != nil {
					return ctx.Err()
				}
				r.print(out)
				if cases++; len(r.problems()) > 0 {
					failed++
				}
			}
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d cases failed; the brokers' logs are in %s", failed, cases, p.directory)
	}
	return nil
}
