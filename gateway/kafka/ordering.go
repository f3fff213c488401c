package kafka

import (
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
