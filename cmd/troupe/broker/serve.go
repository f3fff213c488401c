package broker

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
	"troupe/membership"
)

// Serve runs a broker until ctx is done, and logs to problems. It configures the Go runtime on the
// assumption that the process does nothing else.
func Serve(ctx context.Context, c *config.Effective, problems io.Writer) error {
	terminal.OutliveReader()
	spareProcessors()
	memory := limitMemory(memlimit.FromCgroup)
	fitMemory(c)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go manageMemory(ctx) // before partitions open: they need the headroom, too
	b := &service{config: c.Config, named: c.Named, log: newLog(problems, c.Log), memory: memory, began: time.Now(), nonce: rand.Uint64(), stop: stop}
	b.shown = consoleSettings(c)
	if len(c.Ignored) > 0 {
		b.log.Warn("ignoring environment variables that are not settings", "variables", strings.Join(c.Ignored, ","))
	}
	for _, warning := range c.Warnings {
		b.log.Warn("possible mistake in the configuration", "reason", warning)
	}
	err := b.open(ctx)
	if err == nil {
		err = b.run(ctx)
	}
	cause := context.Cause(ctx)
	switch {
	case cause != nil && !errors.Is(cause, context.Canceled):
		err = cause // the broker stopped itself
	case ctx.Err() != nil && errors.Is(err, ctx.Err()):
		b.log.Info("stopped during startup")
		err = nil
	}
	return errors.Join(err, b.close(errors.Is(cause, membership.ErrTwin)))
}
