package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	r, all := runner{out: os.Stdout}, parts
	flag.BoolVar(&r.ci, "ci", false, "run CI's checks, which ignore -seed")
	flag.Uint64Var(&r.seed, "seed", uint64(rand.Int32()), "the first seed")
	flag.DurationVar(&r.limit, "limit", 45*time.Minute, "the time limit of each part, or with -ci of each check")
	flag.StringVar(&r.logs, "logs", "", "the directory for the checks' output (default bin/nightly-logs or bin/ci-logs)")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "Usage: nightly [flags] [PART | CHECK]...")
		flag.PrintDefaults()
	}
	flag.Parse()
	if r.ci {
		all, r.logs = ciParts, cmp.Or(r.logs, "bin/ci-logs")
	}
	r.logs = cmp.Or(r.logs, "bin/nightly-logs")
	chosen, err := choose(all, strings.Join(flag.Args(), " "))
	exitIf(err, 2)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	results := r.run(ctx, chosen)
	stop()
	exitIf(errors.Join(results.print(os.Stdout), results.err()), 1)
}

func exitIf(err error, status int) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "nightly:", err)
		os.Exit(status)
	}
}
