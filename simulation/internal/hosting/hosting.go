package hosting

import (
	"errors"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// Protocol selects one of a broker's two listeners.
type Protocol int

// The protocols.
const (
	Kafka Protocol = iota
	Native
)

// Password is the password of the built-in user, for clients that are configured to log in.
const Password = "simulated"

// Config connects a cluster to the world outside.
type Config struct {
	// Start is what the brokers' clocks show at time zero.
	Start time.Time
	// Recorder receives the events of the run. It may be nil.
	Recorder *timeline.Recorder
	// Address returns the host and port of a listener, which stay the same across restarts.
	Address func(broker int, p Protocol) string
	// Outside is called whenever the cluster is idle, and lets the clients run until the given time.
	// If they need the cluster before then, it calls Cluster.Advance and returns the next step.
	// Otherwise it returns nil.
	Outside func(until time.Duration) (step func())
	// Committed receives every committed batch once, in offset order for each partition.
	Committed func(p id.Partition, batch []byte)
	// RealTime leaves crypto/rand.Reader alone, because other goroutines run at the same time.
	// Elections then do not depend on the seed.
	RealTime bool
}

// A Cluster is a running simulated cluster.
type Cluster interface {
	// Brokers returns the number of brokers, including those that a scenario adds later.
	Brokers() int
	// Now returns the virtual time.
	Now() time.Duration
	// Advance moves the clock forward to t. Only Config.Outside may call it, within its time limit.
	Advance(t time.Duration)
	// Run runs steps until the time end, until done returns true, or until there is a Violation.
	Run(end time.Duration, done func() bool)
	// After runs f as a step after d.
	After(d time.Duration, f func())
	// Violation returns the first broken invariant of the brokers, or nil. It is a bug in Troupe.
	Violation() *oracle.Violation
	// Hash covers every step so far, and every byte that clients have sent.
	Hash() uint64
	// Uncompacted lists the topics whose compaction cannot happen, because their logs are not real files.
	Uncompacted() []string
	// Record adds an event to the timeline. It does not change the hash.
	Record(timeline.Event)

	// Dial connects a machine to a listener. The name must be unique, because it selects the
	// connection's random delays.
	Dial(from *Machine, name string, broker int, p Protocol, h Handler) Conn
	// Do executes one action of the scenario language, such as "kill leader". It may run steps, so
	// no step may call it. The error wraps ErrImpossible if the cluster's state rules the action out.
	Do(action string) error
	// Evict removes a machine's members from their consumer groups, as if their sessions had expired.
	Evict(*Machine)
	// Heal ends the faults of all brokers and of the network between them.
	Heal()
	// Close releases the cluster's files, and restores crypto/rand.Reader.
	Close()
}

// A SchemaHost is what a schema registry needs of a cluster. The simulator's Cluster implements it.
type SchemaHost interface {
	// Catalog returns the newest catalog of the running brokers, or nil if none is running.
	Catalog() *catalog.State
	// Schemas passes a request to the schema coordinator through a running broker. It calls done exactly once.
	Schemas(req schemas.Request, done func(schemas.Response))
}

// A Machine is where a client runs.
type Machine struct {
	Name string
	// Zone is the number of a broker. A network partition puts the machine on that broker's side.
	Zone int
	// Isolated is the number of faults that cut the machine off. Data waits while it is not zero.
	Isolated int
	// Ports replaces the brokers' Kafka ports in the responses to this machine. It may be nil.
	Ports map[int32]int32
}

// A Conn is the cluster's side of a client's TCP connection. It carries frames without their
// length prefix.
type Conn interface {
	// Send queues a frame for the broker.
	Send(frame []byte)
	// Close closes the connection after the queued frames. The handler receives no more calls.
	Close()
}

// A Handler is the client's side of a connection. Its methods must not call the Conn.
type Handler interface {
	// Observe may wrap the broker that the connection's session uses.
	Observe(exchange.Broker) exchange.Broker
	// Opened is called when the broker has accepted the connection.
	Opened()
	// Sent is called when a frame of the given size has left the client's send buffer.
	Sent(bytes int)
	// Full reports whether the client's receive buffer is full.
	Full() bool
	// Received delivers a frame.
	Received(frame []byte)
	// Closed is the last call. Before Opened, it means that the connection was refused.
	Closed()
}

// An ErrorHandler is a Handler that also learns of error responses.
type ErrorHandler interface {
	// Rejected is called when the broker sends a response with errors.
	Rejected(api string, codes []protocol.Code)
	// Unsupported is called when the broker refuses a request for its API or version, which request names.
	Unsupported(request string)
}

// ErrImpossible marks an action that cannot happen now, such as killing a broker that is down.
var ErrImpossible = errors.New("not possible now")
