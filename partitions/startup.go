package partitions

// Startup says how far a broker has returned to service.
type Startup struct {
	Readiness Readiness
	// Delayed is set while clients may not know the broker's address yet, so that it avoids leading.
	Delayed bool
	// Unlisted is set if it is Delayed, and has not had to keep a leadership. Clients do not need it.
	Unlisted bool
}

// Readiness says whether a broker gets new clients. Brokers exchange the values, so never change one.
type Readiness uint8

// The values of Readiness.
const (
	Unready         Readiness = 0 // or unknown
	ReadyAsFallback Readiness = 1 // it can take new clients if no broker is FullyReady
	FullyReady      Readiness = 2
)
