package exchange

// Effects is a set of kinds of requests.
type Effects uint8

// The kinds of requests whose order on a connection matters.
const (
	Appends Effects = 1 << iota // appends batches
	Commits                     // commits offsets
	Reads                       // reads what others change
	Creates                     // creates topics or partitions
	Changes                     // makes any other change

	effectKinds = iota
	// AllEffects is the set of all kinds.
	AllEffects Effects = 1<<effectKinds - 1
)

// Ordering says how a request is ordered among those of its connection. Requests that do not wait
// for each other run concurrently. The zero value neither waits nor makes others wait.
type Ordering struct {
	// Is makes later requests wait until this one has finished.
	Is Effects
	// After makes this request wait until earlier ones of these kinds have finished.
	After Effects
}

// unfinished counts the requests of each kind that have begun and not finished.
type unfinished [effectKinds]int

func (u *unfinished) add(kinds Effects, n int) {
	for i := range u {
		if kinds&(1<<i) != 0 {
			u[i] += n
		}
	}
}

// has reports whether a request of one of the kinds is unfinished.
func (u *unfinished) has(kinds Effects) bool {
	for i, n := range u {
		if n > 0 && kinds&(1<<i) != 0 {
			return true
		}
	}
	return false
}
