package simulation

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
)

var streamsEntry = &Workload{
	name: "streams", subject: "streams groups", oneIn: 5, stream: "streams groups",
	enable: func(w *World, _ Config) { w.options.enableStreams(w.streams.Named("streams options")) },
	attach: func(w *World, h *hooks) {
		if w.options.Streams.Processes == 0 {
			return
		}
		x := newStreamsWorkload(w)
		h.owners.add(topicOwner{isStreamsTopic, &x.topics})
		h.start.add(x.start)
		h.upgraded.add(x.awaitRest)
		h.finish.add(x.finish)
		h.describe.add(x.describe)
	},
}

// StreamsOptions are what a seed draws for its Kafka Streams application. The zero value means
// none.
type StreamsOptions struct {
	Processes int
	Sources   int   // how many of the shared topics it reads
	Stateful  int32 // tasks, and so partitions of each internal topic
}

// enableStreams adapts the options of a run to a streams group.
func (o *Options) enableStreams(r *rand.Rand) {
	o.Streams = StreamsOptions{
		Processes: engine.Between(r, 2, 4), Sources: engine.Between(r, 1, o.Topics),
		Stateful: int32(engine.Between(r, 1, 3)),
	}
	o.UpgradeEvery = min(o.UpgradeEvery, 2*time.Second) // most of the run is at the newest level
}

// The application has two subtopologies. The first reads shared topics, which may grow or be
// deleted, and writes to a repartition topic. The second reads that, and has a store. No records
// are processed.
const (
	streamsGroup     = "application"
	repartitionTopic = streamsGroup + "-repartition"
	changelogTopic   = streamsGroup + "-changelog"

	statelessSubtopology = "0"
	statefulSubtopology  = "1"
)

func isStreamsTopic(name string) bool { return name == repartitionTopic || name == changelogTopic }

// streamsWorkload runs a Kafka Streams application with group.protocol=streams, and its
// administrator.
type streamsWorkload struct {
	world      *World
	random     *rand.Rand
	admin      *Admin
	history    *taskHistory
	processes  []*streamsProcess
	topics     []*Topic // the internal topics that brokers have created
	configured bool
	stopped    bool
	// restAwaited is when the run last began to wait for the group to settle.
	restAwaited time.Duration
}

func newStreamsWorkload(w *World) *streamsWorkload {
	w.requested[repartitionTopic], w.requested[changelogTopic] = requestedCompaction{}, requestedCompaction{}
	return &streamsWorkload{world: w, random: w.streams.Named("streams workload"), history: newTaskHistory(w)}
}

// inputs returns the topics that a subtopology reads.
func (x *streamsWorkload) inputs(subtopology string) (names []string) {
	if subtopology == statefulSubtopology {
		return []string{repartitionTopic}
	}
	for i := range x.world.options.Streams.Sources {
		names = append(names, "steady-"+strconv.Itoa(i))
	}
	return names
}

// topology returns what a member sends when it joins. The repartition topic has a partition count
// of its own. Otherwise the application could not run after a source has grown.
func (x *streamsWorkload) topology() *kmsg.StreamsGroupHeartbeatRequestTopology {
	internal := func(name string, partitions int32) []kmsg.TopicInfo {
		keep := []kmsg.TopicInfoConfig{{Key: "retention.ms", Value: "-1"}}
		return []kmsg.TopicInfo{{Topic: name, NumPartitions: partitions, Configs: keep}}
	}
	return &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: statelessSubtopology, SourceTopics: x.inputs(statelessSubtopology),
			RepartitionSinkTopics: []string{repartitionTopic},
		}, {
			SubtopologyID: statefulSubtopology, StateChangelogTopics: internal(changelogTopic, 0),
			RepartitionSourceTopics: internal(repartitionTopic, x.world.options.Streams.Stateful),
		}},
	}
}

// after calls f after a random time of up to limit, unless the workload has stopped by then.
func (x *streamsWorkload) after(limit time.Duration, f func()) {
	x.world.scheduler.At(x.admin.client.instance, time.Duration(x.random.Int64N(int64(limit))), func() {
		if !x.stopped {
			f()
		}
	})
}

// start starts the processes.
func (x *streamsWorkload) start() {
	w, name := x.world, "streams-admin"
	x.admin = &Admin{world: w, client: w.newClient(name), kafka: w.newKafkaClient(name), random: x.random}
	x.watchCatalog()
	x.allowShortSessions()
	for i := range w.options.Streams.Processes {
		p := newStreamsProcess(x, i)
		x.processes = append(x.processes, p)
		p.after(2*time.Second, p.start)
		p.disturb()
	}
}

// watchCatalog tells the other checkers of new internal topics.
func (x *streamsWorkload) watchCatalog() {
	x.after(200*time.Millisecond, x.watchCatalog)
	w, s := x.world, x.world.operator.catalog()
	if s == nil {
		return
	}
	for _, name := range []string{repartitionTopic, changelogTopic} {
		switch t := s.Topic(id.Topic(name)); {
		case t == nil && s.DefaultReplicas() == 1:
			w.unseenTopicUntil = w.scheduler.Now() + commandTime
		case t != nil && !x.knows(t):
			w.marks.count(MarkStreamsTopicCreated)
			w.newTopic(name, t.ID, int32(len(t.Partitions)), len(t.Partitions[0].Replicas))
		}
	}
}

func (x *streamsWorkload) knows(t *catalog.Topic) bool {
	return slices.ContainsFunc(x.topics, func(known *Topic) bool { return known.ID == t.ID })
}

// minStreamsSession is the shortest session timeout, in milliseconds. Sessions restart with each new
// coordinator, so one of the default minimum would rarely expire between two faults.
const minStreamsSession = 3000

// allowShortSessions lowers the cluster's bound as soon as it can, and then configures the group.
func (x *streamsWorkload) allowShortSessions() {
	if _, set := x.world.operator.catalog().ClusterDuration(catalog.StreamsMinSessionTimeout); set {
		x.configure()
		return
	}
	brokers := x.world.cluster.brokers
	if b := brokers[x.random.IntN(len(brokers))]; b.Up() {
		set := map[string]string{catalog.StreamsMinSessionTimeout: strconv.Itoa(minStreamsSession)}
		b.router().AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set}, func(error) {})
	}
	x.after(retryWithin, x.allowShortSessions)
}

// configure draws the group's settings, and sets them. It repeats until that succeeds.
func (x *streamsWorkload) configure() {
	settings := map[string]int{
		catalog.StreamsSessionTimeout:     engine.Between(x.random, minStreamsSession, 2*minStreamsSession),
		catalog.StreamsHeartbeatInterval:  engine.Between(x.random, 300, minStreamsSession/3),
		catalog.StreamsInitialDelay:       max(0, engine.Between(x.random, -1000, 1500)),
		catalog.StreamsAssignmentInterval: max(0, engine.Between(x.random, -2000, 1000)),
		catalog.StreamsStandbyReplicas:    []int{0, 1, 1, 2}[x.random.IntN(4)],
	}
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: streamsGroup,
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		resource.Configs = append(resource.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(strconv.Itoa(settings[name]))})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version, req.Resources, x.configured = 1, append(req.Resources, resource), false
	x.admin.kafka.Ask(x.admin.kafka.Bootstrap(), req, memberTimeout, func(resp kmsg.Response, err error) {
		if err != nil || resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode != 0 {
			x.after(retryWithin, x.configure)
			return
		}
		x.world.trace.Event(x.admin.client.name, "configures", "%v", settings)
		x.configured = true
		x.administer()
	})
}

// administer now and then changes the settings, or deletes an internal topic. A broker must then
// create it again.
func (x *streamsWorkload) administer() {
	x.after(20*time.Second, func() {
		live := slices.DeleteFunc(slices.Clone(x.topics), func(t *Topic) bool { return t.Deleted })
		switch {
		case !x.world.load:
		case !x.world.plan.Turn(x.admin.client.name):
			x.administer()
		case len(live) > 0 && engine.Chance(x.random, 50):
			x.admin.remove(live[x.random.IntN(len(live))], x.administer)
		default:
			x.configure()
		}
	})
}

// finish runs after brokers may have been lost for good. The group must replace a restarted
// process.
func (x *streamsWorkload) finish() bool {
	defer x.stop()
	x.processes[x.random.IntN(len(x.processes))].close(0)
	return x.awaitRest()
}

// stop ends all clients.
func (x *streamsWorkload) stop() {
	x.stopped = true
	for _, p := range x.processes {
		p.kill()
	}
}
