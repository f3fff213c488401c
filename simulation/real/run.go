package real

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// Config says what to run.
type Config struct {
	Seed   uint64
	Length time.Duration // under load and faults; of each calm of a growth
	// Binary is the broker's program.
	Binary string
	// Released is that of the release before. Upgrade needs it; with it, Run and Grow begin with brokers of both, which change from one
	// to the other at each start. "" for none.
	Released string
	// FromLast says that Released is not the oldest release, so it has a Kafka port, groups and retention.
	FromLast bool
	// ReleasedLevel is the highest feature level that Released knows, if FromLast is set. 0 means 3.
	ReleasedLevel id.Level
	// Loopback keeps all brokers on loopback, where links cannot be cut, even if namespaces are permitted.
	Loopback bool
	// Trace takes a line for each thing that is done; nil: nobody looks.
	Trace io.Writer
	// Observe is told of each fault of Run that begins, and when it is over. Each happens once then, however long that takes, and lasts, as the
	// calm after it does, until what brokers count tells of it.
	Observe func(Moment)
}

const (
	// brokers is how many there are to begin with, and how many replicas a partition has.
	brokers = 3
	// mostRecords bounds what is written, and with it memory and disks.
	mostRecords = 400_000
	// diskSize is that of a broker's file system, where one can be made; reserve is what the broker keeps free of it.
	diskSize = "256m"
	reserve  = "8MiB"
	// settlePatience bounds every wait for the cluster to be whole, or to answer everything.
	settlePatience = time.Minute
)

// shape is how large a run is.
type shape struct {
	again         string    // the choice of troupe-sim that runs it again
	places        int       // for brokers in the network
	partitions    int32     // of the topic
	rate          float64   // records a second
	filling       int       // at most, of bytes that a value carries beside its number
	programs      []program // of the brokers; none: Config.Binary
	compacted     bool      // there is also a compacted topic with its own clients
	transactional bool      // there are also transactional clients; needs kafka
	queues        bool      // there are also queues with their workers; needs transactional
	kafka         bool      // brokers serve Kafka's clients
	gateways      []string  // of brokers that somebody else runs; none: the run has its own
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
	keyed     *keyedLoad // nil without a compacted topic
	txns      *txnLoad   // nil without transactional clients
	queues    *queueLoad // nil without queues
	// verifiable also writes; nil: it does not.
	verifiable *verifiable
	spoken     sync.Mutex // of the trace

	mu      sync.Mutex // held to change what follows, and to read it beside who changes it
	brokers []*broker  // those that are members
	retired []*broker  // those that were, and are let go for ever
}

// Run runs brokers under load and faults for a while, heals them, reads everything and judges. An error means that it could not
// run; what it found is in the report. When the context ends it stops early and judges what there is.
func Run(ctx context.Context, c Config) (*Report, error) {
	const mostRate = 400.0
	// One place more, for a copy of a broker.
	s := shape{again: fmt.Sprintf("--real %.3g", c.Length.Minutes()), places: brokers + 1, partitions: 6,
		rate: min(mostRate, mostRecords/c.Length.Seconds()), filling: 200, compacted: c.Released == "" && c.Observe == nil}
	if s.compacted {
		s = c.withKafkaClients(s)
	}
	happens := (*run).harm
	if c.Observe != nil {
		happens, s.rate = (*run).show, min(s.rate, observedRate)
	}
	if c.Released != "" {
		s.again, s.programs = s.again+" --released"+c.fromFlag(), c.both()
	}
	return c.run(ctx, s, happens)
}

// withKafkaClients adds the workloads of transactions and queues, and the Kafka listeners that they need.
func (c Config) withKafkaClients(s shape) shape {
	s.transactional, s.queues, s.kafka, s.programs = true, true, true, []program{{path: c.Binary}}
	return s
}

// today is the program that is tried, with more on its command line. It listens nowhere but where the released one does.
func (c Config) today(more ...string) program {
	return program{path: c.Binary, arguments: append([]string{"--kafka", ""}, more...)}
}

// released is the released program. It has no Kafka port either.
func (c Config) released() program {
	if c.FromLast {
		return program{path: c.Released, arguments: []string{"--kafka", ""}}
	}
	return program{path: c.Released}
}

func (c Config) releasedLevel() id.Level { return max(c.ReleasedLevel, catalog.Access) }

// fromFlag is what a command line needs to run the same released program.
func (c Config) fromFlag() string {
	if c.FromLast {
		return fmt.Sprintf(" --from-level %d", c.releasedLevel())
	}
	return ""
}

// both are the programs of a cluster that is half upgraded.
func (c Config) both() []program {
	return []program{c.today(keepsWayBack...), c.released()}
}

// run runs brokers under load, has happens do something to them, heals, reads and judges.
func (c Config) run(ctx context.Context, s shape, happens func(*run, context.Context)) (*Report, error) {
	directory, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", directoryPrefix, os.Getpid()))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &run{
		config: c, shape: s, directory: directory, random: rand.New(rand.NewPCG(c.Seed, 0)), chronicle: newChronicle(cancel),
		report: &Report{Seed: c.Seed, Length: c.Length, again: s.again, Faults: map[string]int{}, Skipped: map[string]string{}},
	}
	defer r.clean()
	sweepNetworks()
	sweepDisks()
	if err := r.begin(ctx); err != nil {
		return nil, fmt.Errorf("cannot start the cluster: %w", err)
	}
	r.live(ctx, happens)
	r.end(ctx)
	if err := r.keep(); err != nil {
		r.report.Kept = fmt.Sprintf("%s (incomplete: %v)", r.directory, err)
	}
	return r.report, nil
}

// directoryPrefix and a process id begin the name of a run's directory.
const directoryPrefix = "troupe-torture-"

// sweepDisks takes away what runs that were killed have left of their disks.
func sweepDisks() {
	left, _ := filepath.Glob(filepath.Join(os.TempDir(), directoryPrefix+"*"))
	for _, directory := range left {
		var pid int
		if n, _ := fmt.Sscanf(filepath.Base(directory), directoryPrefix+"%d-", &pid); n != 1 || running(pid) {
			continue
		}
		if _, err := os.Stat(filepath.Join(directory, historyName)); err == nil {
			continue // it was kept on purpose
		}
		mounts, _ := filepath.Glob(filepath.Join(directory, "*"))
		for _, path := range mounts {
			_ = unmountMemory(path) // most were never mounted
		}
		_ = os.RemoveAll(directory)
	}
}

// running tells whether a process is there.
func running(pid int) bool { return syscall.Kill(pid, 0) != syscall.ESRCH }

// say traces one thing.
func (r *run) say(who, format string, arguments ...any) {
	if r.config.Trace == nil {
		return
	}
	r.spoken.Lock()
	defer r.spoken.Unlock()
	fmt.Fprintf(r.config.Trace, "%7.1f s  %-10s %s\n", r.chronicle.now().Seconds(), who, fmt.Sprintf(format, arguments...))
}

// begin builds the network and the disks, and starts the brokers and a topic.
func (r *run) begin(ctx context.Context) error {
	if len(r.shape.gateways) > 0 {
		return r.meet(ctx)
	}
	r.network = openNetwork(r.shape.places, !r.config.Loopback)
	if !r.network.namespaces {
		r.report.Skipped["cut"] = "no network namespaces: " + r.network.why
	}
	if r.config.Released != "" {
		r.report.Skipped[currentOnly] = "some brokers run an earlier release"
	}
	if r.config.Released != "" && !r.shape.queues {
		r.report.Skipped[needsCompaction] = "no compacted topic under load, because some brokers run an earlier release"
		r.report.Skipped["transactions"] = "some brokers run an earlier release"
		r.report.Skipped["queues"] = "some brokers run an earlier release"
	}
	if err := r.secure(); err != nil {
		return err
	}
	for i := range brokers {
		b, err := r.broker(i, fmt.Sprintf("broker-%d", i+1))
		if err != nil {
			return err
		}
		r.brokers = append(r.brokers, b)
	}
	err := atOnce(r.brokers, func(b *broker) error { return b.start(ctx, r.founding()...) })
	if err != nil {
		return err
	}
	return r.create(ctx)
}

// founding is what brokers are told that make a cluster together.
func (r *run) founding() []string {
	return []string{"--join", r.seeds(nil), "--bootstrap-expect", fmt.Sprint(brokers)}
}

// broker plans a broker at a place in the network.
func (r *run) broker(place int, name string) (*broker, error) {
	b := &broker{
		name: name, site: r.network.site(place), directory: filepath.Join(r.directory, name), log: filepath.Join(r.directory, name+".log"),
		programs: r.shape.programs, starts: place, arguments: r.arguments,
	}
	if len(b.programs) == 0 {
		b.programs = []program{r.config.today()}
	}
	var err error
	if b.gateway, b.peer, b.gossip, err = b.site.addresses(0); err != nil {
		return nil, err
	}
	if r.config.Released == "" {
		if b.http, _, _, err = b.site.addresses(farMoves); err != nil {
			return nil, err
		}
	}
	if r.shape.kafka {
		if b.kafka, _, _, err = b.site.addresses(farMoves + 1); err != nil {
			return nil, err
		}
		b.arguments = append(slices.Clone(b.arguments), "--kafka", b.kafka, "--kafka-advertise", b.kafka)
	}
	if err := os.MkdirAll(b.directory, 0o755); err != nil {
		return nil, err
	}
	if err := mountMemory(b.directory, diskSize); err == nil {
		r.mounted = append(r.mounted, b.directory)
	} else {
		r.report.Skipped["full disk"] = "cannot mount a file system: " + err.Error()
	}
	return b, nil
}

// secretName is the name of the file that holds a secret, which brokers have in their data if they are given none.
const secretName = "secret"

// secure gives brokers that are not on loopback the secret without which they would refuse to be there.
func (r *run) secure() error {
	if !r.network.namespaces {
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

// seeds lists where brokers gossip, but for one of them.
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

// create makes the topic, and returns when the cluster is whole.
func (r *run) create(ctx context.Context) error {
	c, err := r.client()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := r.awaitWhole(ctx); err != nil {
		return err
	}
	made, err := c.CreateTopic(ctx, topicName, r.shape.partitions, map[string]string{"replicas": fmt.Sprint(brokers)})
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
	return r.awaitWhole(ctx)
}

// client is one that knows all brokers.
func (r *run) client() (*client.Client, error) {
	return client.New(client.WithBroker(r.gateways()...), client.WithClientName("torture"), client.WithRequestTimeout(5*time.Second))
}

// live is the time under load, and under what happens meanwhile.
func (r *run) live(ctx context.Context, happens func(*run, context.Context)) {
	r.load = &workload{
		shape: r.shape, chronicle: r.chronicle, gateways: r.gateways(), seed: r.config.Seed,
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
	watching, stop := context.WithCancel(ctx)
	var watch sync.WaitGroup
	watch.Go(func() { r.watch(watching) })
	happens(r, ctx)
	stop()
	watch.Wait()
}

// watch looks whether every broker that is meant to run does.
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
				r.chronicle.violate("died", b.name+" exited unexpectedly; end of its log: "+b.lastWords())
				return
			}
		}
	}
}

// clean ends all processes, and takes away what was mounted and linked.
func (r *run) clean() {
	if r.load != nil {
		r.load.rest()
		r.load.producing.Wait()
		r.load.reading.Wait()
	}
	if r.keyed != nil {
		r.keyed.stop()
	}
	if r.txns != nil {
		r.txns.stop()
	}
	if r.queues != nil {
		r.queues.stop()
	}
	for _, b := range slices.Concat(r.brokers, r.retired) {
		b.kill()
	}
	for _, path := range r.mounted {
		_ = unmountMemory(path)
	}
	r.network.close(r.shape.places)
	if r.report.Kept == "" {
		_ = os.RemoveAll(r.directory)
	}
}

// keep saves what a run that failed has seen, and says where.
func (r *run) keep() error {
	if r.report.Violation == nil {
		return nil
	}
	r.report.Kept = r.directory
	for _, path := range r.mounted { // what is in memory would be gone
		if err := os.CopyFS(path+"-data", os.DirFS(path)); err != nil {
			return err
		}
	}
	if r.keyed != nil {
		if err := r.keyed.history.save(filepath.Join(r.directory, keyedHistoryName)); err != nil {
			return err
		}
	}
	if r.txns != nil {
		if err := r.txns.history.save(filepath.Join(r.directory, txnHistoryName)); err != nil {
			return err
		}
	}
	if r.queues != nil {
		if err := r.queues.history.save(filepath.Join(r.directory, queueHistoryName)); err != nil {
			return err
		}
	}
	return writeHistory(filepath.Join(r.directory, historyName), &r.chronicle.history)
}

// nodes lists the brokers' ids.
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

// judged is what the oracle says of a history.
func judged(h *oracle.History, complete bool) *oracle.Violation {
	return oracle.New(h, nil).Anomaly(complete)
}
