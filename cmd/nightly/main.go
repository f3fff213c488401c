package main

import (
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
	r := runner{out: os.Stdout}
	flag.Uint64Var(&r.seed, "seed", uint64(rand.Int32()), "the first seed")
	flag.DurationVar(&r.limit, "limit", 45*time.Minute, "the time limit of each part")
	flag.StringVar(&r.logs, "logs", "bin/nightly-logs", "the directory for the checks' output")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "Usage: nightly [flags] [PART | CHECK]...")
		flag.PrintDefaults()
	}
	flag.Parse()
	chosen, err := choose(parts, strings.Join(flag.Args(), " "))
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
