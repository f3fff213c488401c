package simtest

import (
	"context"
	"net"
	"net/http"

	"troupe/partitions/catalog"
	"troupe/simulation/internal/hosting"
	"troupe/simulation/internal/stage"
)

// The simulated brokers require no login. A client that is configured for SASL can log in with these
// credentials, by PLAIN or SCRAM, or as a user that the test has created.
const (
	User     = catalog.Operator
	Password = hosting.Password
)

// A Process is one instance of an application, from its start until it exits or crashes. Its methods
// are safe for concurrent use.
//
// Go cannot kill goroutines. A crash therefore cuts the process's connections for good, cancels its
// context, and makes [Process.Effect] do nothing. Its goroutines must then end by themselves.
type Process struct {
	sim     *Sim
	process *stage.Process
}

// Name returns the name that the process was started with. It stays the same after a restart.
func (p *Process) Name() string { return p.process.Name() }

// Context returns a context that is canceled when the process is asked to stop, crashes or exits, or the
// run ends. A stop is like SIGTERM: connections and effects work until main returns, for at most 10 s.
func (p *Process) Context() context.Context { return p.process.Shutdown() }

// Brokers returns the brokers' Kafka addresses, like [Sim.Brokers].
func (p *Process) Brokers() []string { return p.sim.Brokers() }

// NativeBrokers returns the brokers' addresses for Troupe's own client, like [Sim.NativeBrokers].
func (p *Process) NativeBrokers() []string { return p.sim.NativeBrokers() }

// Dial connects to a simulated broker, or to a process that listens. It has the signature of
// [net.Dialer.DialContext], and must be the dial function of every client that the process creates.
func (p *Process) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return p.process.Dial(ctx, network, address)
}

// Listen returns an in-memory listener for a server. If the process "api" listens at ":80", others can dial
// "api:80". Such connections have no network faults, but close when either process ends.
func (p *Process) Listen(address string) (net.Listener, error) { return p.process.Listen(address) }

// HTTPClient returns a new client that connects with [Process.Dial].
func (p *Process) HTTPClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: p.Dial}}
}

// Effect runs f and returns true, unless the process has crashed or exited. A fake database makes its
// writes through Effect, so that a crashed process cannot write. The timeline shows what.
//
// The effects of all processes run one at a time, and no crash happens during one. Seeds aim crashes
// between them, so make each atomic write one effect. f must not wait for time to pass, or call Effect.
func (p *Process) Effect(what string, f func()) bool {
	p.sim.effects.Lock()
	defer p.sim.effects.Unlock()
	running := p.process.Effect(what)
	if running {
		f()
	}
	return running
}

// Processed reports that the process has finished its work on a record. The checks for lost and
// duplicated work depend on it. Call it for every record that the process handles, including those
// that it skips on purpose, and within a transaction before it commits. After a crash it does nothing.
func (p *Process) Processed(topic string, partition int32, offset int64) {
	p.process.Processed("", topic, partition, offset)
}

// ProcessedIn is like [Process.Processed], for a process that reads a topic in several groups.
func (p *Process) ProcessedIn(group, topic string, partition int32, offset int64) {
	p.process.Processed(group, topic, partition, offset)
}

// Logf adds a line to the trace and the timeline. Adding a call does not change a seed's history.
func (p *Process) Logf(format string, arguments ...any) { p.process.Logf(format, arguments...) }
