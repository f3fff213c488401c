package actors

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// The table of coordinators. Each row is declared in its coordinator's file.
func init() {
	addCoordinatorKind(&groupKind)
	addCoordinatorKind(&transactionKind)
	addCoordinatorKind(&schemaKind)
}

// coordinatorTopics has the rows by topic ID. It does not change after init.
var coordinatorTopics [catalog.FirstUserTopic]*coordinatorTopic

// coordinatorTopicOf returns the row of a topic, or nil if the topic has no coordinators.
func coordinatorTopicOf(topic id.TopicID) *coordinatorTopic {
	if topic >= catalog.FirstUserTopic {
		return nil
	}
	return coordinatorTopics[topic]
}

// coordinator is the leader's part of an internal topic's state machine, with requests Q and
// responses A. Only the partition's actor calls it (partition_coordinator.go), so it needs no locks.
type coordinator[Q coordinatorMessage[A], A coordinatorResponse] interface {
	coordinatorControl
	// Ask passes a request. A later flush must respond to it exactly once.
	Ask(n partitions.Request, req Q, now partitions.Moment)
	// flush passes the coordinator's outbox to the host, proposals first, and reports whether it had
	// any work. The host calls it until it has none.
	flush(host coordinatorHost[Q, A]) bool
}

// coordinatorControl has the methods of a coordinator that do not depend on its message types.
type coordinatorControl interface {
	// Lead is called when the replica leads and has applied all entries of earlier terms.
	Lead(term id.Term, now partitions.Moment)
	// Resign is called when the replica no longer leads. It must respond to all open requests: with why,
	// or with partitions.ErrOutcomeUnknown if their proposals may still commit.
	Resign(why error)
	// Know passes the newest catalog state, before any request that may depend on it.
	Know(state *catalog.State)
	// GiveUp is called when a client stops waiting. It must respond to the request if it is still open.
	GiveUp(n partitions.Request)
	// Concluded passes the outcome of a proposal, possibly after Resign.
	Concluded(proposal uint64, result partitions.ProduceAnswer, now partitions.Moment)
	// DoubtClock is called before each Tick, with true if the brokers' wall clocks disagree.
	DoubtClock(doubted bool)
	// Tick is called every partitions.TickMillis while the coordinator leads and is not idle.
	Tick(now partitions.Moment)
	// Idle reports whether the coordinator needs no ticks.
	Idle() bool
	// AppendLimitUsage appends the usage of the coordinator's limits. It is called after every turn.
	AppendLimitUsage(all []partitions.LimitUsage) []partitions.LimitUsage

	// report adds to the metrics what has happened since the last call.
	report(m Meter)
	// describe fills in the coordinator's fields of its partition's status.
	describe(s *partitions.Status)
}

// coordinatorMessage is the constraint for a coordinator's request type.
type coordinatorMessage[A any] interface {
	// At returns the partition whose leader coordinates the request.
	At() id.Partition
	// Refuse returns the request's response with an error.
	Refuse(err error) A
}

// coordinatorResponse is the constraint for a coordinator's response type.
type coordinatorResponse interface {
	// Refused returns the response's error, or nil.
	Refused() error
}

// coordinatorTopic is the part of a row that does not depend on the message types.
type coordinatorTopic struct {
	// The internal topic is created with these values when the first request needs it.
	topic      id.TopicID
	name       id.Topic
	partitions int32
	// settingsFor, if set, returns its settings.
	settingsFor func(limits *Limits) map[string]string
	// newStateMachine returns the empty state machine of one partition.
	newStateMachine func(limits *Limits) partitions.StateMachine

	// These name the feature (in the plural), the coordinator and its topic in errors and logs.
	featureTitle, coordinatorTitle, topicTitle string

	// start returns the coordinator of a state machine. It is set by addCoordinatorKind.
	start func(machine partitions.StateMachine, limits Limits) hostedCoordinator
}

// coordinatorKind is a row of the table. All of its functions are required.
type coordinatorKind[Q coordinatorMessage[A], A coordinatorResponse] struct {
	coordinatorTopic
	// newCoordinator returns the coordinator of a state machine that newStateMachine returned.
	newCoordinator func(machine partitions.StateMachine, limits Limits) coordinator[Q, A]

	// number is the request number between brokers. See coordinator_request.go for the frames.
	number        byte
	encodeRequest func(req Q) []byte
	decodeRequest func(b []byte) (Q, error)
	// encodeResponse must not return an empty slice. The response's error is encoded separately,
	// and is passed to decodeResponse as respErr.
	encodeResponse func(resp A) []byte
	decodeResponse func(req Q, b []byte, respErr error) (A, error)

	// reads reports whether a quorum must confirm leadership before the coordinator gets the request.
	reads func(req Q) bool
	// writes and ordered are as in requestKind.
	writes, ordered func(req Q) bool
	// fenced reports whether a fenced broker rejects the request.
	fenced func(req Q) bool
	// maxWait returns how long the coordinator may park the request.
	maxWait func(req Q, limits *Limits) time.Duration
	// createsTopic reports whether the request creates the topic if it does not exist.
	createsTopic func(req Q) bool
	// responseWithoutTopic responds to any other request while the topic does not exist.
	responseWithoutTopic func(req Q) A
}

// addCoordinatorKind adds a row to this table, and the row's request to the table of requests.
func addCoordinatorKind[Q coordinatorMessage[A], A coordinatorResponse](k *coordinatorKind[Q, A]) {
	if coordinatorTopics[k.topic] != nil {
		panic(fmt.Sprintf("actors: topic %v has two kinds of coordinator", k.topic))
	}
	k.start = func(machine partitions.StateMachine, limits Limits) hostedCoordinator {
		return typedCoordinator[Q, A]{k.newCoordinator(machine, limits)}
	}
	coordinatorTopics[k.topic] = &k.coordinatorTopic
	addRequestKind(k.requestRow())
}
