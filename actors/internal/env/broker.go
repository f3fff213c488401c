package env

import (
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Unlogged is embedded in every message between the actors of one broker. Such messages routinely
// become protoactor dead letters, which are not worth logging.
type Unlogged struct{}

// IgnoreDeadLetterLogging keeps protoactor from logging (and from starting a timer to throttle the logging).
func (Unlogged) IgnoreDeadLetterLogging() {}

// Broker is what a component needs from the broker that it runs in. It is safe for concurrent use.
type Broker interface {
	Node() id.Node
	Logger() *slog.Logger
	Now() partitions.Moment
	// Newest returns the newest state of the catalog that is known here, or nil.
	Newest() *catalog.State
	// Title returns a partition's display name, such as orders/3.
	Title(id.Partition) string
	Send(to *actor.PID, message any)
	SendAfter(d time.Duration, to *actor.PID, message any) (cancel func())
	Run(kind Work, job func())
	// RecoverPanic, when deferred, logs a panic and passes it to failed as an error.
	RecoverPanic(actor string, failed func(error))
}
