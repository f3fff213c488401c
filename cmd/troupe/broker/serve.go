package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"time"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
	"troupe/membership"
)

// ErrClusterStop is a cause with which to cancel the context of Serve if all brokers stop together. The
// broker then closes its logs without handing anything over to the others.
var ErrClusterStop = fmt.Errorf("the whole cluster is stopping: %w", context.Canceled)

// Serve runs a broker until ctx is done, and logs to problems. It configures the Go runtime on the
// assumption that the process does nothing else.
func Serve(ctx context.Context, c *config.Effective, problems io.Writer) error {
	return ServeAndNotify(ctx, c, problems, func(Addresses) error { return nil })
}

// Addresses are those at which clients reach a broker. A disabled listener's is empty.
type Addresses struct {
	Kafka    string `json:"kafka"`
	Registry string `json:"registry"`
	Gateway  string `json:"gateway"`
	HTTP     string `json:"http"`
	REST     string `json:"rest,omitempty"`
}

// ServeAndNotify is like Serve, and calls ready once the broker serves clients. An error from it stops
// the broker.
func ServeAndNotify(ctx context.Context, c *config.Effective, problems io.Writer, ready func(Addresses) error) error {
	terminal.OutliveReader()
	if err := awaitMaintenance(ctx, c.Maintenance.File, c.HTTP.Address, newLog(problems, c.Log)); err != nil {
		if errors.Is(err, ctx.Err()) {
			return nil
		}
		return err
	}
	spareProcessors()
	memory := limitMemory(cgroupMemory)
	for {
		if err := serveOnce(ctx, c, problems, ready, memory); !errors.Is(err, errRestart) {
			return err
		}
	}
}

// serveOnce runs one instance of a broker.
func serveOnce(ctx context.Context, c *config.Effective, problems io.Writer, ready func(Addresses) error, memory string) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	log := newLog(problems, c.Log)
	go manageMemory(ctx, log) // before partitions open: they need the headroom, too
	machine := Machine()
	sizes := c.SizeFor(machine)
	b := &service{config: c.Config, named: c.Named, log: log, memory: memory, began: time.Now(), nonce: rand.Uint64(), stop: stop}
	b.machine, b.sizes = machine, sizes
	b.shown, b.onReady, b.temporary = consoleSettings(c), ready, c.Temporary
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
	together := errors.Is(cause, ErrClusterStop)
	if together && b.node != nil {
		b.node.ExpectClusterStop()
	}
	return errors.Join(err, b.close(together || errors.Is(cause, membership.ErrTwin)))
}

// clientAddresses returns the listeners' addresses, with the advertised host in place of a wildcard.
func (b *service) clientAddresses(registry, rest string) Addresses {
	a := Addresses{Registry: registry, Gateway: b.listener.Addr().String(), HTTP: b.http.address, REST: rest}
	for _, address := range []*string{&a.Registry, &a.Gateway, &a.HTTP, &a.REST} {
		if host, port, err := net.SplitHostPort(*address); err == nil && isWildcard(host) {
			*address = net.JoinHostPort(cmp.Or(b.config.Cluster.Advertise, hostOf(b.cluster.Gossip())), port)
		}
	}
	if kafka, _ := b.kafkaAdvertised(); kafka.Port != 0 {
		a.Kafka = kafka.String()
	}
	return a
}
