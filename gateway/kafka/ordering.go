package kafka

import (
	"slices"
	"strings"

	"troupe/gateway/exchange"
)

// Kafka processes the requests of a connection one at a time. Here, requests run concurrently
// where a client cannot tell the difference: produces among themselves (exchange.Pipeline keeps
// their order), commits among themselves (the router keeps theirs), and reads among themselves.
var (
	appending  = exchange.Ordering{Is: exchange.Appends, After: exchange.AllEffects &^ exchange.Appends}
	committing = exchange.Ordering{Is: exchange.Commits, After: exchange.AllEffects &^ exchange.Commits}
	reading    = exchange.Ordering{Is: exchange.Reads, After: exchange.AllEffects &^ exchange.Reads}
	exclusive  = exchange.Ordering{Is: exchange.Changes, After: exchange.AllEffects}
	// polling is for requests that wait for other clients. They hold up no later request.
	polling = exchange.Ordering{After: exchange.AllEffects &^ exchange.Reads}
)

// orderingByName returns how requests of the API are ordered on their connection. An API that is not
// known to be safe runs alone.
func (a *api) orderingByName() exchange.Ordering {
	switch a.name {
	case "Produce":
		return appending
	case "OffsetCommit", "ShareAcknowledge":
		return committing
	case "Fetch", "ShareFetch", "JoinGroup", "SyncGroup":
		return polling
	case "Metadata", "OffsetFetch", "OffsetForLeaderEpoch", "FindCoordinator", "Heartbeat", "ConsumerGroupDescribe",
		"ShareGroupDescribe":
		return reading
	}
	if a.namedLike("Describe", "List") {
		return reading
	}
	return exclusive
}

// namedLike reports whether the API's name begins with one of the verbs.
func (a *api) namedLike(verbs ...string) bool {
	return slices.ContainsFunc(verbs, func(verb string) bool { return strings.HasPrefix(a.name, verb) })
}
