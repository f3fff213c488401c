package simulation

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/actors"
	"troupe/partitions/catalog"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/hosting"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// host is a cluster whose clients run outside the scheduler. It implements hosting.Cluster.
type host struct {
	config hosting.Config
	world  *World
	script *script
	scope  *engine.Life  // owns the steps of the clients; never over
	origin time.Duration // the scheduler's time at which the cluster was ready
	// listeners has the Kafka address of each broker.
	listeners []catalog.Listener
	feed      commitFeed
	gateway   hostedGateway
	// releases are run by Close, in reverse order.
	releases []func()
}

// hostedBytes is the size of a hosted cluster's segments, and the distance between its checkpoints,
// unless the scenario sets them.
const hostedBytes = 1 << 20

// setupTime is a little longer than a cluster takes to become ready. Brokers would report a large
// difference as clock skew.
const setupTime = 7 * time.Second

// NewHost starts the cluster that a scenario's settings describe, for clients that run outside the
// simulator. It does not run the scenario's steps. Only Troupe's own packages can call it:
// applications use package simtest or `troupe-sim serve`.
//
// If the cluster does not become ready, its Violation says why.
func NewHost(s *Scenario, c hosting.Config) (hosting.Cluster, error) {
	config := s.config(nil)
	// The compaction checker knows only the records of the built-in clients.
	config.Recorder, config.RealDisk, config.Compaction = c.Recorder, config.realFiles(), CompactionNever
	w := newWorld(config)
	h := &host{config: c, world: w, scope: &engine.Life{}, feed: newCommitFeed(c.Committed), gateway: newHostedGateway()}
	w.host, h.script = h, s.newScript(w)
	for i := range w.cluster.brokers {
		l, err := parseListener(c.Address(i, hosting.Kafka))
		if err != nil {
			return nil, err
		}
		h.listeners = append(h.listeners, l)
	}
	if w.realFiles {
		root, remove, err := makeRoot()
		if err != nil {
			return nil, fmt.Errorf("cannot create a directory for the brokers' files: %w", err)
		}
		w.root, h.releases = root, append(h.releases, remove)
	}
	h.releases = append(h.releases, w.cluster.close)
	if !c.RealTime {
		h.releases = append(h.releases, w.takeRandomness())
	}
	h.setUp()
	return h, nil
}

func parseListener(address string) (catalog.Listener, error) {
	colon := strings.LastIndexByte(address, ':')
	port, err := strconv.ParseUint(address[colon+1:], 10, 16)
	if err != nil || colon < 1 {
		return catalog.Listener{}, fmt.Errorf("invalid address %q: must be HOST:PORT", address)
	}
	return catalog.Listener{Host: strings.Trim(address[:colon], "[]"), Port: uint16(port), Advertised: true}, nil
}

// setUp starts the brokers and creates the topics. The clients' clock does not move meanwhile, so
// the brokers' clocks start early and then jump forward to it.
func (h *host) setUp() {
	w := h.world
	if !h.script.sets("segment") {
		w.options.SegmentBytes = hostedBytes
	}
	if !h.script.sets("checkpoint") {
		w.options.Checkpoint = hostedBytes
	}
	w.options.AwakeLogs = 0
	start := h.config.Start.Sub(time.UnixMilli(int64(engine.Epoch)))
	w.scheduler.SetShift(start - setupTime)
	defer h.recoverPanic()
	_ = h.script.setUp() && w.reach("advertise", w.cluster.advertised)
	h.origin, w.injecting = w.scheduler.Now(), false
	w.trace.SetOrigin() // again, because the addresses may have taken longer
	w.scheduler.SetShift(start - h.origin)
	w.scheduler.SetOutside(func(until time.Duration) func() { return h.config.Outside(until - h.origin) })
}

// sets reports whether the scenario has a line for a setting.
func (s *Scenario) sets(name string) bool {
	return slices.ContainsFunc(s.settingLines, func(line string) bool {
		return canonical(strings.ToLower(strings.Fields(line)[0]), settingSynonyms) == name
	})
}

// adapt gives a broker the production limits. The small limits that stress the broker in other runs
// would distort an application's behavior.
func (h *host) adapt(o *actors.Options) {
	o.Check = false // it scans a replica's whole cache after every turn
	o.Limits = actors.Limits{
		ReplaceAfter: o.Limits.ReplaceAfter, ScrubBytes: o.Limits.ScrubBytes, ScrubEvery: o.Limits.ScrubEvery,
	}
	o.Replicas = replica.Limits{CheckpointBytes: o.Replicas.CheckpointBytes, TrimDelayTicks: o.Replicas.TrimDelayTicks}
}

// topicSettings returns the settings of a topic in the scenario. Compaction starts within seconds,
// so that a short test sees it, but tombstones stay for the default time.
func (h *host) topicSettings(name string) map[string]string {
	if !h.world.requested[name].permanent() {
		return nil
	}
	settings := h.world.requestedSettings(name)
	delete(settings, "delete.retention.ms")
	return settings
}

// recoverPanic turns a panic of a step into a violation. No application code runs in a step.
func (h *host) recoverPanic() {
	if reason := recover(); reason != nil {
		h.world.violate(oracle.NewViolation("panic", "%v\n%s", reason, debug.Stack()))
	}
}

// Brokers implements hosting.Cluster.
func (h *host) Brokers() int { return len(h.world.cluster.brokers) }

// Now implements hosting.Cluster.
func (h *host) Now() time.Duration { return h.world.scheduler.Now() - h.origin }

// Advance implements hosting.Cluster.
func (h *host) Advance(t time.Duration) { h.world.scheduler.Advance(h.origin + t) }

// Run implements hosting.Cluster.
func (h *host) Run(end time.Duration, done func() bool) {
	defer h.recoverPanic()
	h.world.scheduler.Run(h.origin+end, func() bool { return h.world.over() || done() })
}

// After implements hosting.Cluster.
func (h *host) After(d time.Duration, f func()) { h.world.scheduler.At(h.scope, d, f) }

// Violation implements hosting.Cluster.
func (h *host) Violation() *oracle.Violation { return h.world.broken }

// Hash implements hosting.Cluster.
func (h *host) Hash() uint64 { return h.world.trace.Hash() }

// Uncompacted implements hosting.Cluster.
func (h *host) Uncompacted() (topics []string) {
	state := h.world.operator.catalog()
	if state == nil || h.world.realFiles {
		return nil
	}
	for topic, t := range state.Topics.All() {
		if topic >= catalog.FirstUserTopic && hasCompactPolicy(t.Settings) {
			topics = append(topics, string(t.Name))
		}
	}
	return topics
}

// Record implements hosting.Cluster.
func (h *host) Record(e timeline.Event) { h.world.trace.Record(e) }

// Do implements hosting.Cluster.
func (h *host) Do(action string) error {
	defer h.recoverPanic()
	h.world.injecting = true
	err := h.script.do(action)
	if isMistake(err) {
		return fmt.Errorf("%w: %w", hosting.ErrImpossible, err)
	}
	return err
}

// Heal implements hosting.Cluster.
func (h *host) Heal() {
	w := h.world
	defer h.recoverPanic()
	w.injecting, w.healed = false, w.scheduler.Now()
	w.operator.undoDrains()
	w.cluster.Heal()
}

// Close implements hosting.Cluster.
func (h *host) Close() {
	for _, release := range slices.Backward(h.releases) {
		release()
	}
	h.releases = nil
}
