package simulation

import (
	"errors"
	"io"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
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
// Lines without a time describe the cluster (scenario_settings.go). Times count from the moment
// when that cluster is set up and stable. An expect line delays the following lines until it holds.
// The verbs are in scenario_verbs.go, and the expectations in scenario_expect.go. After the last
// line, all faults are healed and the usual invariants are checked.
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
	realDisk   bool          // the file sets "disk real"
	hosted     bool          // the clients are an application's processes, not the built-in ones
	// random, if set, is a run with random faults and load. The scenario then has no lines.
	random *Config
	// settingLines has the text of each setting but the seed.
	settingLines []string
	lines        []line
	needsFiles   bool // an action needs real files, such as those of the commit journal
}

// layout describes a topic, whose replicas are placed on the first brokers.
type layout struct {
	name                 string
	partitions, replicas int
	compacted, tiered    bool
}

// line is one timed event.
type line struct {
	Step
	text string // with its time, as in the file
	act  action
	role role
}

// action executes a line. It returns an *unmetError if the cluster fails to do what the line
// requires. Any other error is a mistake in the scenario.
type action func(*script) error

// unmetError is the error of an expectation that does not hold, or of an operation that times out.
type unmetError struct{ reason string }

func (e *unmetError) Error() string { return e.reason }

// isMistake reports whether an action failed because it was impossible, such as killing a broker
// that is down.
func isMistake(err error) bool { return err != nil && !errors.As(err, new(*unmetError)) }

// stuck returns the error for an operation that the cluster did not complete in time.
func (p *script) stuck(operation string) error {
	return &unmetError{"cannot " + operation + " within " + scenarioTimeout.String() + "; " + p.world.describe()}
}

// fates are the faults that a scenario leaves to its seed: what happens to unsynced data.
var fates = []Fault{fault.LostAll, fault.KeptAll, fault.LostSuffix, fault.LostPages, fault.TornPage, fault.ZeroTail, fault.LostCreate, fault.LostRename}

// Run runs the scenario. As with a seed, a process can run only one at a time.
func (s *Scenario) Run(trace io.Writer) *Report { return s.run(s.config(trace)) }

// Record runs the scenario as Run does, and passes its events to a recorder, which may be nil.
func (s *Scenario) Record(recorder *timeline.Recorder) *Report {
	c := s.config(nil)
	c.Recorder = recorder
	return s.run(c)
}

// config returns the configuration of the scenario's world.
func (s *Scenario) config(trace io.Writer) Config {
	if s.random != nil {
		c := *s.random
		c.Seed, c.Nodes, c.RealDisk, c.Trace = s.Seed, s.brokers, s.realDisk, trace
		return c
	}
	return Config{
		Seed: s.Seed, Nodes: s.machines, Trace: trace, RealDisk: s.realDisk || s.needsFiles, Compaction: s.compaction(),
		Tiering: s.tiering(), calm: true, Choice: fault.Choice{Faults: fault.Only(fates)},
	}
}

func (s *Scenario) run(c Config) *Report {
	if s.random != nil {
		r := Run(c)
		r.Scenario = s.Name
		return r
	}
	if c.realFiles() {
		leave, err := enterRoot()
		panicOnError(err)
		defer leave()
	}
	w := newWorld(c)
	defer w.cluster.close()
	defer w.takeRandomness()()
	p := s.newScript(w)
	p.run()
	r := w.report(c)
	r.Scenario, r.Choice, r.Length = s.Name, fault.Choice{}, max(0, w.healed-w.loaded)
	r.Step, r.Mistake = p.failed, p.mistake
	return r
}

// script is a running scenario.
type script struct {
	*Scenario
	world   *World
	admin   *Admin
	topics  map[string]*Topic
	names   map[string]*Broker // broker aliases
	begun   time.Duration
	ends    time.Duration // when the last fault with a duration ends
	marks   Marks         // the counts when the script started
	failed  *Step         // the step that ended the run, if one did
	mistake bool          // that step was impossible
}

// newScript applies the scenario's settings to a world that has not started.
func (s *Scenario) newScript(w *World) *script {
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
	return &script{Scenario: s, world: w, admin: newAdmin(w), topics: map[string]*Topic{}, names: map[string]*Broker{}}
}

// setUp starts the cluster, creates the topics, and reports whether they became ready. The
// scenario's time starts then.
func (p *script) setUp() bool {
	w := p.world
	w.trace.AwaitOrigin()
	w.trace.Event("run", "scenario", "%s", p.Name)
	w.injecting = true // as in any run with faults, although none is drawn
	w.cluster.Start()
	if !p.setBucket() {
		return false
	}
	for _, t := range p.Scenario.topics {
		p.admin.placeOn(t.name, func() [][]id.Node { return p.placements(t) }, func(made *Topic) { p.topics[t.name] = made })
	}
	if !w.reach("setup", p.ready) {
		return false
	}
	w.trace.SetOrigin()
	w.load, w.loaded, p.begun, p.marks = true, w.scheduler.Now(), w.scheduler.Now(), w.marks
	return true
}

func (p *script) run() {
	w := p.world
	if !p.setUp() {
		return
	}
	for _, l := range p.lines {
		w.scheduler.Run(p.begun+l.At, w.over)
		if w.over() {
			return
		}
		w.trace.Event("scenario", "step", "line %d: %s", l.Line, l.text)
		err := l.act(p)
		if w.over() {
			return
		}
		if err != nil {
			p.failed, p.mistake = &l.Step, isMistake(err)
			w.violate(oracle.NewViolation("scenario", "%s:%d: %s: %v", p.Name, l.Line, l.text, err))
			return
		}
	}
	if p.ends > w.scheduler.Now() {
		if w.scheduler.Run(p.ends, w.over); w.over() {
			return
		}
	}
	w.operator.undoDrains()
	w.settle(p.admin)
}

// do parses and executes one action, such as "kill leader".
func (p *script) do(text string) error {
	known := newOutline(p.Scenario)
	known.forget(true)
	for alias := range p.names { // any order: into a map
		known.aliases[alias] = alias
	}
	scenario := *p.Scenario // a join must not add a machine to a running cluster
	w := &words{scenario: &scenario, outline: known, rest: splitWords(text)}
	l, err := w.action()
	if err != nil {
		return err
	}
	if scenario.machines > p.machines || scenario.needsFiles && !p.world.realFiles {
		return errors.New("this action must be in the scenario from the start, because it changes the cluster's setup")
	}
	return l.act(p)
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
