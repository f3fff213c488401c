package real

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// Config configures a run.
type Config struct {
	Seed   uint64
	Length time.Duration // of the load and faults, or of each quiet stage
	// Binary is the path of the broker under test.
	Binary string
	// Released is the path of an earlier release's broker. Only Upgrade uses it.
	Released string
	// ReleasedLevel is the highest feature level that Released knows, or 0 without one.
	ReleasedLevel id.Level
	// Loopback keeps all brokers on loopback, where links cannot be cut, even if namespaces are permitted.
	Loopback bool
	// Trace, if set, receives a line for each action.
	Trace io.Writer
	// Recorder, if set, also receives the actions, as events for a timeline.
	Recorder *timeline.Recorder
	// Observe, if set, is called at the start and end of each fault of Run. Each fault then happens
	// once, regardless of Length. The fault and the quiet time after it last long enough to show in
	// the brokers' metrics.
	Observe func(Moment)
}

const (
	// brokers is the usual initial number of brokers, and the replication factor.
	brokers = 3
	// maxRecords limits the records written, and with them memory and disk use.
	maxRecords = 400_000
	// diskSize is the size of a broker's file system, if one can be mounted. reserve is the space
	// that the broker keeps free.
	diskSize = "256m"
	reserve  = "8MiB"
	// longRun is the length from which Run has time for retention, the scenarios and resizes.
	longRun = 2 * time.Minute
	// longDiskSize replaces diskSize in such a run, which may write all of maxRecords.
	longDiskSize = "512m"
	// settleTimeout limits every wait for the cluster to become healthy or to respond.
	settleTimeout = time.Minute
)

// shape describes a run's size and workloads.
type shape struct {
	replayFlags   string   // the troupe-sim flags that repeat it
	places        int      // the number of broker sites in the network
	partitions    int32    // of the topic
	rate          float64  // records per second
	filling       int      // the maximum padding of a value, in bytes
	program       program  // that the brokers begin with; by default Config.Binary
	compacted     bool     // there is also a compacted topic with its own clients
	transactional bool     // there are also transactional clients; needs kafka
	queues        bool     // there are also queues with their workers; needs transactional
	tiered        bool     // there is also a tiered topic with its own clients, and an object store
	long          bool     // there are also scenarios and topics with a short retention; brokers join and leave
	kafka         bool     // brokers serve Kafka's clients
	rest          bool     // brokers serve the REST API
	secret        bool     // brokers have a secret even on loopback
	hostDisk      bool     // brokers use the host's disk instead of a small tmpfs
	gateways      []string // of an existing cluster; empty if the run starts its own
	devices       *Devices // nil unless the brokers run on emulated devices
	volumeFlags   []string // additional flags of cmd/dev/volume
}

// size returns the initial number of brokers, which is also the replication factor.
func (s shape) size() int {
	if s.devices != nil {
		return s.devices.Brokers
	}
	return brokers
}

// run is one run.
type run struct {
	config    Config
	shape     shape
	directory string
	network   *network
	arguments []string // of every start of every broker
	chronicle *chronicle
	random    *rand.Rand
	mounted   []string
	report    *Report
	load      *workload
	keyed     *keyedLoad        // nil without a compacted topic
	txns      *txnLoad          // nil without transactional clients
	queues    *queueLoad        // nil without queues
	tiered    *tieredTopic      // nil without an object store
	expiring  []*retentionTopic // empty unless the run is long
	scenarios []scenario        // likewise
	wiped     []id.Node         // former IDs of wiped brokers, until they are decommissioned
	faultsEnd time.Duration     // Config.Length after the start of the load
	// verifiable is nil unless VerifiableProducer also writes.
	verifiable *verifiable
	traceMu    sync.Mutex // guards the trace
	// diskWasFull is set once a fault has filled a disk.
	diskWasFull atomic.Bool

	mu      sync.Mutex // guards writes to the fields below, and reads from other goroutines
	brokers []*broker  // the current members
	retired []*broker  // the decommissioned brokers
}

// Run runs brokers under load and faults, heals them, reads everything back and checks the history.
// An error means that the run could not take place; violations are in the report. If the context
// ends, it stops early and checks the history so far.
func Run(ctx context.Context, c Config) (*Report, error) {
	const maxRate = 400.0
	// One more site is needed for a copy of a broker.
	s := shape{replayFlags: fmt.Sprintf("--real %.3g", c.Length.Minutes()), places: brokers + 1, partitions: 6,
		rate: min(maxRate, maxRecords/c.Length.Seconds()), filling: 200, compacted: c.Observe == nil}
	if s.compacted {
		s = c.withKafkaClients(s)
		s.tiered = true
		if c.Length >= longRun {
			s.long, s.rest, s.places = true, true, grown
		}
	}
	action := (*run).injectFaults
	if c.Observe != nil {
		action, s.rate = (*run).injectObserved, min(s.rate, observedRate)
	}
	return c.run(ctx, s, action)
}

// withKafkaClients adds the workloads of transactions and queues, and the Kafka listeners that they need.
func (c Config) withKafkaClients(s shape) shape {
	s.transactional, s.queues, s.kafka, s.program = true, true, true, c.withKafka()
	return s
}

// run starts brokers, runs action under load, and then heals the cluster, reads everything back and
// checks the history.
func (c Config) run(ctx context.Context, s shape, action func(*run, context.Context)) (*Report, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, err := c.newRun(s, cancel)
	if err != nil {
		return nil, err
	}
	defer r.clean()
	if err := r.begin(ctx); err != nil {
		return nil, fmt.Errorf("cannot start the cluster: %w", err)
	}
	r.underLoad(ctx, action)
	r.end(ctx)
	if err := errors.Join(r.keep(), r.keepVolumes()); err != nil {
		r.report.Kept = fmt.Sprintf("%s (incomplete: %v)", r.directory, err)
	}
	return r.report, nil
}

// newRun prepares a run, which calls violated on its first violation.
func (c Config) newRun(s shape, violated func()) (*run, error) {
	directory, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", directoryPrefix, os.Getpid()))
	if err != nil {
		return nil, err
	}
	r := &run{
		config: c, shape: s, directory: directory, random: rand.New(rand.NewPCG(c.Seed, 0)), chronicle: newChronicle(violated),
		report: &Report{Seed: c.Seed, Length: c.Length, replayFlags: s.replayFlags, Faults: map[string]int{}, Skipped: map[string]string{}},
	}
	sweepNetworks()
	sweepDisks()
	return r, nil
}

// tracef writes a line to the trace.
func (r *run) tracef(source, format string, arguments ...any) {
	r.record(timeline.KindInfo, source, format, arguments...)
}

// record writes a line to the trace, and passes it to the recorder as an event of the given kind.
func (r *run) record(kind timeline.Kind, source, format string, arguments ...any) {
	r.config.Recorder.Add(timeline.Event{
		At: r.chronicle.now(), Kind: kind, Source: source, Detail: fmt.Sprintf(format, arguments...),
	})
	if r.config.Trace == nil {
		return
	}
	r.traceMu.Lock()
	defer r.traceMu.Unlock()
	fmt.Fprintf(r.config.Trace, "%7.1f s  %-10s %s\n", r.chronicle.now().Seconds(), source, fmt.Sprintf(format, arguments...))
}

// begin sets up the network and the disks, starts the brokers and creates the topics.
func (r *run) begin(ctx context.Context) error {
	if len(r.shape.gateways) > 0 {
		return r.attach(ctx)
	}
	r.network = openNetwork(r.shape.places, !r.config.Loopback)
	if d := r.shape.devices; d != nil {
		r.report.Devices = &DeviceReport{FileSystem: d.FileSystem, Brokers: d.Brokers}
	} else if !r.network.namespaces {
		r.report.Skipped["cut"] = "no network namespaces: " + r.network.why
	}
	if err := r.network.checkTunnels(); err != nil && r.shape.devices == nil {
		r.report.Skipped[needsTunnels] = err.Error()
	}
	if err := r.secure(); err != nil {
		return err
	}
	if err := r.startStore(ctx); err != nil {
		return err
	}
	for i := range r.shape.size() {
		b, err := r.broker(i, fmt.Sprintf("broker-%d", i+1))
		if err != nil {
			return err
		}
		r.brokers = append(r.brokers, b)
	}
	if r.shape.size() == 1 {
		if err := r.brokers[0].allowFounding(ctx); err != nil {
			return err
		}
	}
	arguments := r.bootstrapArguments()
	if err := concurrently(r.brokers, func(b *broker) error { return b.start(ctx, arguments...) }); err != nil {
		return err
	}
	return r.create(ctx)
}

// bootstrapArguments returns the arguments with which the initial brokers form a cluster.
func (r *run) bootstrapArguments() []string {
	if r.shape.size() == 1 {
		return nil
	}
	return []string{"--join", r.seeds(nil), "--bootstrap-expect", fmt.Sprint(brokers)}
}

// broker prepares a broker at a site in the network, without starting it.
func (r *run) broker(place int, name string) (*broker, error) {
	b := &broker{
		name: name, site: r.network.site(place), directory: filepath.Join(r.directory, name), log: filepath.Join(r.directory, name+".log"),
		program: r.shape.program, arguments: r.arguments,
	}
	if r.tiered != nil {
		b.environment = r.tiered.environment
	}
	if b.program.path == "" {
		b.program = r.config.current()
	}
	var err error
	if b.gateway, b.peer, b.gossip, err = b.site.addresses(0); err != nil {
		return nil, err
	}
	if b.http, _, _, err = b.site.addresses(farMoves); err != nil {
		return nil, err
	}
	if r.shape.kafka {
		if b.kafka, _, _, err = b.site.addresses(farMoves + 1); err != nil {
			return nil, err
		}
		b.arguments = append(slices.Clone(b.arguments), "--kafka", b.kafka, "--kafka-advertise", b.kafka)
	}
	if r.shape.rest {
		if b.rest, _, _, err = b.site.addresses(farMoves + 2); err != nil {
			return nil, err
		}
		b.arguments = append(slices.Clone(b.arguments), "--rest", b.rest)
	}
	if err := os.MkdirAll(b.directory, 0o755); err != nil {
		return nil, err
	}
	if r.shape.devices != nil {
		return b, r.addVolume(b)
	}
	if r.shape.hostDisk {
		return b, nil
	}
	size := diskSize
	if r.shape.long {
		size = longDiskSize
	}
	if err := mountMemory(b.directory, size); err == nil {
		r.mounted = append(r.mounted, b.directory)
	} else {
		r.report.Skipped["full disk"] = "cannot mount a file system: " + err.Error()
	}
	return b, nil
}

// secretName is the name of the secret file. Brokers that are given none keep one in their data
// directory.
const secretName = "secret"

// secure creates the secret that brokers require if they listen on addresses other than loopback.
func (r *run) secure() error {
	if !r.network.namespaces && !r.shape.secret {
		return nil
	}
	secret, err := exec.Command(r.config.Binary, "secret", "new").Output()
	if err != nil {
		return err
	}
	file := filepath.Join(r.directory, secretName)
	if err := os.WriteFile(file, secret, 0o600); err != nil {
		return err
	}
	r.arguments = []string{"--insecure", "--secret-file", file}
	return nil
}

// seeds lists the gossip addresses of all brokers except but.
func (r *run) seeds(but *broker) string {
	var all []string
	for _, b := range r.brokers {
		if b != but {
			all = append(all, b.gossip)
		}
	}
	return strings.Join(all, ",")
}

func (r *run) gateways() []string {
	var all []string
	for _, b := range r.brokers {
		all = append(all, b.gateway)
	}
	return all
}

// create creates the topics and waits until the cluster is healthy.
func (r *run) create(ctx context.Context) error {
	c, err := r.client()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := r.awaitHealthy(ctx); err != nil {
		return err
	}
	made, err := c.CreateTopic(ctx, topicName, r.shape.partitions, r.topicSettings(nil))
	if err != nil {
		return err
	}
	r.chronicle.topic = made.TopicID
	if r.shape.compacted {
		if err := r.createCompacted(ctx, c); err != nil {
			return err
		}
	}
	if r.shape.transactional {
		if err := r.createTransactional(ctx, c); err != nil {
			return err
		}
	}
	if r.shape.queues {
		if err := r.createQueues(ctx, c); err != nil {
			return err
		}
	}
	if r.shape.long {
		r.report.Resizes = new(Resizes)
		if err := r.createExpiring(ctx, c); err != nil {
			return err
		}
		if err := r.createScenarios(ctx, c); err != nil {
			return err
		}
	}
	if err := r.createTiered(ctx, c); err != nil {
		return err
	}
	return r.awaitHealthy(ctx)
}

// topicSettings returns the given settings and the run's replication factor.
func (r *run) topicSettings(more map[string]string) map[string]string {
	settings := map[string]string{"replicas": fmt.Sprint(r.shape.size())}
	maps.Copy(settings, more)
	return settings
}

// client returns a client that knows all brokers.
func (r *run) client() (*client.Client, error) {
	return client.New(client.WithBroker(r.gateways()...), client.WithClientName("torture"), client.WithRequestTimeout(5*time.Second))
}

// underLoad starts the workloads and runs action.
func (r *run) underLoad(ctx context.Context, action func(*run, context.Context)) {
	r.faultsEnd = r.chronicle.now() + r.config.Length
	r.load = &workload{
		topic: topicName, shape: r.shape, chronicle: r.chronicle, gateways: r.gateways(), seed: r.config.Seed,
	}
	r.load.start(context.WithoutCancel(ctx))
	if r.shape.compacted {
		r.keyed = startKeyedLoad(context.WithoutCancel(ctx), r.load, r.config.Length)
	}
	if r.shape.transactional {
		r.txns = startTxnLoad(context.WithoutCancel(ctx), r.load, r.kafkaListeners(), r.config.Length)
	}
	if r.shape.queues {
		r.queues = startQueueLoad(context.WithoutCancel(ctx), r.load, r.kafkaListeners(), r.config.Length)
	}
	for _, t := range r.expiring {
		t.load.start(context.WithoutCancel(ctx))
	}
	watching, stop := context.WithCancel(ctx)
	for _, s := range r.scenarios {
		s.start(ctx, watching)
	}
	var watch sync.WaitGroup
	watch.Go(func() { r.watch(watching) })
	if r.tiered != nil {
		r.tiered.load.start(context.WithoutCancel(ctx))
		watch.Go(func() { r.injectStoreFaults(ctx) })
	}
	action(r, ctx)
	stop()
	watch.Wait()
}

// watch reports a violation if a broker exits unexpectedly.
func (r *run) watch(ctx context.Context) {
	ticker := time.NewTicker(200 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for _, b := range r.members() {
			if b.died() {
				r.chronicle.violate("died", b.name+" exited unexpectedly; end of its log: "+b.logTail())
				return
			}
		}
	}
}

// nodes returns the brokers' node IDs, sorted.
func (r *run) nodes() []id.Node {
	var all []id.Node
	for _, b := range r.brokers {
		b.mu.Lock()
		all = append(all, b.node)
		b.mu.Unlock()
	}
	slices.Sort(all)
	return all
}

// checkHistory returns the first anomaly in a history, or nil.
func checkHistory(h *oracle.History, complete bool) *oracle.Violation {
	return oracle.New(h, nil).Anomaly(complete)
}
