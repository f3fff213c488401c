package stage

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/simulation"
)

// The actions on processes.
const (
	actionCrash         = "crash"
	actionStop          = "stop"
	actionIsolate       = "isolate"
	actionLoseResponses = "lose-responses"
	actionMove          = "move-partitions"
)

// target is what a kind of fault can hit.
type target int

const (
	anyBroker target = iota
	network
	anyProcess
	service     // a process whose Program has Crashes set
	eachService // one after another, as in a rolling deployment
)

// faultKind is a kind of fault that a seed can draw.
type faultKind struct {
	target            target
	action            string // %s is the target's name
	weight            int
	shortest, longest time.Duration
}

// faultKinds favors the faults of processes, because they expose most application bugs.
var faultKinds = []faultKind{
	{anyBroker, "kill %s", 2, 500 * time.Millisecond, 5 * time.Second},
	{anyBroker, "unplug %s", 2, 500 * time.Millisecond, 5 * time.Second},
	{anyBroker, "stop %s", 1, 500 * time.Millisecond, 5 * time.Second},
	{anyBroker, "pause %s", 1, 500 * time.Millisecond, 5 * time.Second},
	{network, "partition %s from rest", 2, 500 * time.Millisecond, 5 * time.Second},
	{service, actionCrash + " %s", 3, 100 * time.Millisecond, 4 * time.Second},
	{service, aimedCrash, 3, 100 * time.Millisecond, 2 * time.Second},
	{service, actionStop + " %s", 2, 100 * time.Millisecond, 2 * time.Second},
	{eachService, actionStop + " %s", 1, 100 * time.Millisecond, time.Second},
	{service, actionMove + " %s", 5, 1500 * time.Millisecond, 7 * time.Second},
	{anyProcess, actionIsolate + " %s", 2, time.Second, 15 * time.Second},
	{anyProcess, actionLoseResponses + " %s", 4, 50 * time.Millisecond, time.Second},
}

const (
	// aimedCrash is an action whose target is followed by a number up to maxDrawnEffects.
	aimedCrash      = actionCrash + " %s effects"
	maxDrawnEffects = 5
	// tick is the resolution of drawn times.
	tick = 10 * time.Millisecond
	// meanGap is the usual time between two faults.
	meanGap = 1500 * time.Millisecond
	// maxDrawnSteps keeps a drawn scenario within the parser's limit on lines. Long runs get longer gaps.
	maxDrawnSteps = 900
	// omitPercent is the chance that a seed does not use a kind of fault. A fault that hides a bug is
	// then sometimes absent.
	omitPercent = 30
)

// drawing draws the steps for one call of Faults.
type drawing struct {
	random *rand.Rand
	names  [eachService + 1][]string // the possible targets
	room   int                       // the number of steps that may still be added
	// busy is the time until which each broker, each process and the network has a fault.
	busy map[string]time.Duration
}

func (s *Stage) newDrawing(earlier int) *drawing {
	d := &drawing{
		random: rand.New(seeded(s.schedule.scenario.Seed, fmt.Sprint("faults from ", s.schedule.elapsed))),
		room:   maxDrawnSteps - earlier, busy: map[string]time.Duration{},
	}
	for i := range s.cluster.Brokers() {
		d.names[anyBroker] = append(d.names[anyBroker], string(rune('a'+i)))
	}
	if s.cluster.Brokers() > 1 {
		d.names[network] = d.names[anyBroker]
	}
	for _, p := range s.programs {
		d.names[anyProcess] = append(d.names[anyProcess], p.Name)
		if p.Crashes {
			d.names[service] = append(d.names[service], p.Name)
		}
	}
	d.names[eachService] = d.names[service]
	return d
}

// steps draws the faults from start until start+length.
func (d *drawing) steps(start, length time.Duration) (steps []simulation.Step) {
	kinds, end := d.kinds(faultKinds), start+length
	// add returns when the fault ends.
	add := func(kind *faultKind, name string, at time.Duration) time.Duration {
		lasts := min(d.between(kind.shortest, kind.longest), (end - at).Truncate(tick))
		key := map[target]string{anyBroker: "broker " + name, anyProcess: name, service: name, eachService: name}[kind.target]
		if at <= d.busy[key] || lasts <= 0 || len(steps) >= d.room {
			return at
		}
		if d.busy[key] = at + lasts; kind.action == aimedCrash {
			name += fmt.Sprint(" after ", 1+d.random.IntN(maxDrawnEffects))
		}
		steps = append(steps, simulation.Step{At: at, Action: fmt.Sprintf(kind.action+" for %v", name, lasts), For: lasts})
		return at + lasts
	}
	gap := max(min(meanGap, length/3), 2*length/maxDrawnSteps, 2*tick)
	for at := start + d.between(gap/3, 2*gap); at+tick < end && len(steps) < d.room; at += d.between(gap/5, 9*gap/5) {
		kind := kinds[d.random.IntN(len(kinds))]
		names, next := d.names[kind.target], at
		if kind.target != eachService {
			names = names[d.random.IntN(len(names)):][:1]
		}
		for _, name := range names {
			next = add(kind, name, next) + d.between(meanGap/3, meanGap)
		}
	}
	return steps
}

// kinds draws the kinds that the seed uses, and lists each as often as its weight.
func (d *drawing) kinds(all []faultKind) (kinds []*faultKind) {
	for len(kinds) == 0 {
		for i := range all {
			if kind := &all[i]; d.random.IntN(100) >= omitPercent && len(d.names[kind.target]) > 0 {
				kinds = append(kinds, slices.Repeat([]*faultKind{kind}, kind.weight)...)
			}
		}
	}
	return kinds
}

// between draws a positive multiple of tick from about low to high.
func (d *drawing) between(low, high time.Duration) time.Duration {
	return max(tick, (low + time.Duration(d.random.Int64N(int64(high-low)))).Truncate(tick))
}

// seeded returns a random stream that is independent of those with other names.
func seeded(seed uint64, name string) *rand.ChaCha8 {
	return rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, "stage ", seed, " ", name)))
}
