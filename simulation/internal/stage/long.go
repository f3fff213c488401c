package stage

import (
	"fmt"
	"slices"
	"time"

	"troupe/simulation"
)

const (
	// usualTimeout is the shortest of clients' usual timeouts for requests and sessions. The longest is 45 s.
	usualTimeout = 30 * time.Second
	// A long fault lasts from longShortest to longLongest.
	longShortest, longLongest = 50 * time.Second, 70 * time.Second
	// A seed that is a multiple of longEvery has one, in its first call of Faults for longCall or more.
	// A shorter call is not extended, because a test's own deadlines may rely on its length.
	longEvery = 4
	longCall  = time.Minute
)

// longKinds lists the faults that can be long.
var longKinds = []faultKind{
	{anyBroker, "kill %s", 1, longShortest, longLongest},
	{anyBroker, "unplug %s", 1, longShortest, longLongest},
	{anyBroker, "pause %s", 2, longShortest, longLongest},
	{network, "partition %s from rest", 2, longShortest, longLongest},
	{service, actionCrash + " %s", 1, longShortest, longLongest},
	{anyProcess, actionIsolate + " %s", 3, longShortest, longLongest},
}

func isLong(step simulation.Step) bool { return step.For >= usualTimeout }

// needsLongFault reports whether the next call of Faults has the seed's long fault.
func (s *schedule) needsLongFault(length time.Duration) bool {
	return s.scenario.Seed%longEvery == 0 && length >= longCall && !slices.ContainsFunc(s.scenario.Steps(), isLong)
}

// stepsWithLongFault is like steps, with one long fault. No other overlaps it, because a crash or a
// broken connection would end a client's wait before its timeout.
func (d *drawing) stepsWithLongFault(start, length time.Duration) []simulation.Step {
	kinds := d.kinds(longKinds)
	kind := kinds[d.random.IntN(len(kinds))]
	names := d.names[kind.target]
	before := d.between(2*meanGap, length-kind.shortest)
	lasts := min(d.between(kind.shortest, kind.longest), (length - before).Truncate(tick))
	long := simulation.Step{
		At: start + before, Action: fmt.Sprintf(kind.action+" for %v", names[d.random.IntN(len(names))], lasts),
	}
	steps := slices.DeleteFunc(d.steps(start, length), func(s simulation.Step) bool {
		return s.At+s.For+meanGap > long.At && s.At <= long.At+lasts
	})
	return append(steps, long)
}

// disturbAll tells the checks that a long fault of the cluster begins or ends. Any process may give
// up on a request that has not reached a broker.
func (s *Stage) disturbAll() {
	for _, p := range s.programs {
		p.current.observer.Disturbed()
	}
}
