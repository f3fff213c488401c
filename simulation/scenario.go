package simulation

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// Scenario is a run whose faults and load are scripted instead of random, with one line for each,
// in time order.
//
//	# A leader is killed while it is written to.
//	brokers 3
//	topic orders replicas 3
//	0s   produce orders every 20ms
//	2s   name old leader
//	2s   kill old
//	2s   expect writes orders within 5s
//	8s   start old
//
// Lines without a time come first and describe the cluster (scenario_settings.go). Times count from
// the moment when that cluster is set up and stable. An expect line delays the following lines
// until it holds. The verbs are in scenario_verbs.go, and the expectations in scenario_expect.go.
// After the last line, all faults are healed and the usual invariants are checked.
//
// Everything else still comes from a seed: the order of steps, delays, and which unsynced data
// survives a power loss.
type Scenario struct {
	Name       string // the file's name
	Seed       uint64
	brokers    int // the number of initial brokers
	machines   int // the number of brokers, including those that join later
	topics     []layout
	segment    int           // the segment size in bytes
	checkpoint int           // bytes between two checkpoints
	scrub      int           // bytes of old segments that a broker verifies in a second
	replace    time.Duration // how long a broker may be down before its replicas are replaced
	trimDelay  time.Duration // see Options.TrimDelay
	lines      []line
	journal    bool // an action needs the commit journal, and so real files
}

// layout describes a topic, whose replicas are placed on the first brokers.
type layout struct {
	name                 string
	partitions, replicas int
	compacted            bool
}

// line is one timed event.
type line struct {
	number int
	text   string
	at     time.Duration
	act    action
}

// action executes a line. It returns an error if it cannot, or if an expectation fails.
type action func(*script) error

// ErrScenario is wrapped by the error for an invalid scenario, which names the line.
var ErrScenario = errors.New("scenario")

// The limits of a scenario.
const (
	maxLines           = 1000
	maxBrokers         = 7
	maxTopics          = 8
	maxTopicPartitions = 16 // partitions of a topic
	maxTime            = 2 * time.Hour
	maxLineBytes       = 1000
	scenarioSeed       = 1
)

// ParseScenario parses a scenario. name appears in errors.
func ParseScenario(name, text string) (*Scenario, error) {
	s := &Scenario{Name: name, Seed: scenarioSeed, brokers: 1, machines: 1, segment: 1 << 16, checkpoint: 1 << 14, replace: maxTime, trimDelay: time.Second}
	known := map[string]bool{} // the broker aliases defined so far
	lines := bufio.NewScanner(strings.NewReader(text))
	lines.Buffer(nil, maxLineBytes)
	number := 0
	for lines.Scan() {
		number++
		text, _, _ := strings.Cut(lines.Text(), "#")
		w := &words{scenario: s, names: known, rest: strings.Fields(text)}
		if len(w.rest) == 0 {
			continue
		}
		if err := s.read(w, number, strings.TrimSpace(text)); err != nil {
			return nil, fmt.Errorf("%w %s:%d: %w", ErrScenario, name, number, err)
		}
	}
	switch err := lines.Err(); {
	case err != nil:
		return nil, fmt.Errorf("%w %s:%d: a line must be at most %d bytes: %w",
			ErrScenario, name, number+1, maxLineBytes, err)
	case len(s.lines) == 0:
		return nil, fmt.Errorf("%w %s:%d: no events: at least one line must start with a time",
			ErrScenario, name, number)
	}
	return s, nil
}

// read parses one line.
func (s *Scenario) read(w *words, number int, text string) error {
	first := w.rest[0]
	if first[0] < '0' || first[0] > '9' {
		return s.set(w)
	}
	at, err := w.duration("time", 0)
	if err != nil {
		return err
	}
	if n := len(s.lines); n > 0 && at < s.lines[n-1].at {
		return fmt.Errorf("time %v is earlier than %v on line %d: lines must be in time order",
			at, s.lines[n-1].at, s.lines[n-1].number)
	}
	if len(s.lines) == maxLines {
		return fmt.Errorf("too many events: the limit is %d", maxLines)
	}
	act, err := w.action()
	if err != nil {
		return err
	}
	s.lines = append(s.lines, line{number, text, at, act})
	return nil
}

// fates are the faults that a scenario leaves to its seed: what happens to unsynced data.
var fates = []Fault{FaultLostAll, FaultKeptAll, FaultLostSuffix, FaultLostPages, FaultTornPage, FaultZeroTail, FaultLostCreate, FaultLostRename}

// Run runs the scenario. As with a seed, a process can run only one at a time.
func (s *Scenario) Run(trace io.Writer) *Report {
	c := Config{Seed: s.Seed, Nodes: s.machines, Trace: trace, RealDisk: s.journal, calm: true, Choice: Choice{Faults: only(fates)}}
	c.Compaction = s.compaction()
	if c.realFiles() {
		leave, err := enterRoot()
		panicOnError(err)
		defer leave()
	}
	w := newWorld(c)
	defer w.cluster.close()
	for _, t := range s.topics {
		var settings requestedCompaction
		if t.compacted {
			settings = scenarioCompaction
			settings.replicas = t.replicas
		}
		w.requested[t.name] = settings
	}
	w.options.SegmentBytes, w.options.Checkpoint, w.options.ReplaceAfter = s.segment, s.checkpoint, s.replace
	w.options.Topics, w.options.ScrubBytes = len(s.topics), int64(s.scrub)
	w.options.TrimDelay = s.trimDelay
	for _, b := range w.cluster.brokers[s.brokers:] {
		b.absent = true
	}
	w.options.Late = s.machines - s.brokers
	defer w.takeRandomness()()
	p := &script{Scenario: s, world: w, admin: newAdmin(w), topics: map[string]*Topic{}, names: map[string]*Broker{}}
	p.run()
	r := w.report(c)
	r.Scenario, r.Choice, r.Length = s.Name, Choice{}, max(0, w.healed-w.loaded)
	return r
}

// script is a running scenario.
type script struct {
	*Scenario
	world  *World
	admin  *Admin
	topics map[string]*Topic
	names  map[string]*Broker // broker aliases
	begun  time.Duration
	marks  Marks // the counts when the script started
}

func (p *script) run() {
	w := p.world
	w.trace.event("run", "scenario", "%s", p.Name)
	w.injecting = true // as in any run with faults, although none is drawn
	w.cluster.Start()
	for _, t := range p.Scenario.topics {
		p.admin.placeOn(t.name, func() [][]id.Node { return p.placements(t) }, func(made *Topic) { p.topics[t.name] = made })
	}
	if !w.reach("setup", p.ready) {
		return
	}
	w.load, w.loaded, p.begun, p.marks = true, w.scheduler.Now(), w.scheduler.Now(), w.marks
	for _, l := range p.lines {
		w.scheduler.Run(p.begun+l.at, w.over)
		if w.over() {
			return
		}
		w.trace.event("scenario", "step", "line %d: %s", l.number, l.text)
		if err := l.act(p); err != nil {
			w.violate(oracle.NewViolation("scenario", "%s:%d: %s: %v", p.Name, l.number, l.text, err))
			return
		}
	}
	w.operator.undoDrains()
	w.settle(p.admin)
}

// ready reports whether all topics exist and every partition has a full and stable set of voters.
func (p *script) ready() bool {
	if len(p.topics) < len(p.Scenario.topics) || !p.world.cluster.Up() {
		return false
	}
	for _, at := range p.world.livePartitions() {
		if voters := p.world.cluster.voters(at); len(voters) < p.replicas(at) {
			return false
		}
	}
	return true
}

// replicas returns a partition's target replication factor. For the catalog it is the usual one for
// the cluster's size.
func (p *script) replicas(at id.Partition) int {
	for _, t := range p.world.topics {
		if t.ID == at.Topic {
			return t.Replicas
		}
	}
	return p.usualReplicas()
}

// placements puts replicas on the first brokers, and rotates the first replica among them.
func (p *script) placements(t layout) [][]id.Node {
	all := make([][]id.Node, t.partitions)
	for i := range all {
		for j := range t.replicas {
			all[i] = append(all[i], p.world.cluster.brokers[(i+j)%t.replicas].identity)
		}
	}
	return all
}
