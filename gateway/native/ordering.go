package native

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// The orderings that a row can state. Clients share a connection among unrelated callers, so a
// request waits only for earlier ones that could change its outcome.
var (
	// afterChanges is for most requests. They hold up no later request.
	afterChanges = exchange.Ordering{After: exchange.Changes}
	// changing is for requests that delete or reconfigure what other requests use.
	changing = exchange.Ordering{Is: exchange.Changes, After: exchange.AllEffects &^ exchange.Creates}
	creating = exchange.Ordering{Is: exchange.Creates, After: exchange.Changes}

	appending    = exchange.Ordering{Is: exchange.Appends, After: exchange.Changes}
	afterAppends = exchange.Ordering{After: exchange.Changes | exchange.Appends}

	committing     = exchange.Ordering{Is: exchange.Commits, After: exchange.Changes | exchange.Reads}
	readingCommits = exchange.Ordering{Is: exchange.Reads, After: exchange.Changes | exchange.Commits}
)

// orderingOf returns how a request is ordered on its connection. known reports whether the catalog
// has everything that the request names.
//
// Creating a topic takes long, so only requests that name something unknown, or list everything,
// wait for it.
func (a *api) orderingOf(request protocol.Message, known bool) exchange.Ordering {
	o := a.ordering
	if !known || a.listsAll != nil && a.listsAll(request) {
		o.After |= exchange.Creates
	}
	return o
}
