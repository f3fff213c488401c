package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// topics knows the partitions of the topics in use. Reading it takes no lock.
type topics struct {
	client *Client
	known  atomic.Pointer[map[string]*topic] // copied for each change

	mu      sync.Mutex // held to replace known
	cluster id.Cluster // whose catalog it is
	catalog id.Offset  // the newest that any broker has named; answers from an older one are outdated
}

// topic describes a topic with one id. A topic that is deleted and created anew under its name gets another one.
type topic struct {
	name      string
	id        id.TopicID
	producers []*partitionProducer // by partition
	// sticky is the partition that gets records without a key, until its batch is closed.
	sticky atomic.Int32
	asking atomic.Bool // a refresh is under way
	size   *batchSize  // that the topic accepts

	mu     sync.Mutex
	leads  []leading // by partition
	looked time.Time // when a broker last described it, or was asked to
	// why is set when the topic was deleted.
	why atomic.Pointer[protocol.Error]
	// former is the description from before partitions were added, which readers and partition producers may still use. It gets the same news of
	// leaders and of the topic's end.
	former *topic
}

func newTopics(c *Client) *topics {
	t := &topics{client: c}
	t.known.Store(&map[string]*topic{})
	return t
}

// get returns a topic. If it is unknown, it asks a broker.
func (t *topics) get(ctx context.Context, name string) (*topic, error) {
	if known := (*t.known.Load())[name]; known != nil {
		return known, nil
	}
	return t.learn(ctx, name)
}

// learn asks a broker about a topic. If the topic has the same id as before, its partition producers go on; otherwise they end.
func (t *topics) learn(ctx context.Context, name string) (*topic, error) {
	action := "look up topic " + name
	for {
		answer, err := t.ask(ctx, action, name)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(answer.Topics, func(about protocol.MetadataTopic) bool { return about.Topic == name })
		if i < 0 {
			return nil, explain(action, protocol.NewError(protocol.CodeUnknownTopic,
				"topic %s is missing from the broker's metadata response", name))
		}
		about := &answer.Topics[i]
		if about.Err != nil {
			if about.Err.Code == protocol.CodeUnknownTopic {
				t.forget(name, 0, about.Err)
			}
			return nil, explain(action, about.Err)
		}
		t.client.cluster.learn(answer.Nodes)
		if merged := t.merge(about, addresses(answer.Nodes), answer.Catalog); merged != nil {
			return merged, nil
		}
	}
}

// ask asks brokers about a topic until the answer is as new as anything that a broker has told before.
func (t *topics) ask(ctx context.Context, action, name string) (*protocol.MetadataResponse, error) {
	deadline := time.Now().Add(t.client.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		var answer protocol.MetadataResponse
		err := t.client.cluster.look(ctx, action, &protocol.MetadataRequest{Topics: []string{name}}, &answer)
		if err != nil {
			return &answer, err
		}
		behind := undecided(&answer)
		if t.fresh(answer.Cluster, answer.Catalog) && behind == nil {
			return &answer, nil
		}
		if behind == nil {
			behind = protocol.NewError(protocol.CodeNotReady, "all reachable brokers have stale metadata")
		}
		t.client.cluster.turn()
		pause := backoff(attempt, nil)
		if time.Now().Add(pause).After(deadline) || wait(ctx, t.client.closing, pause) != nil {
			return nil, explain(action, behind)
		}
	}
}

// undecided returns the reason why a broker cannot describe a topic yet; nil if it can.
func undecided(answer *protocol.MetadataResponse) *protocol.Error {
	for i := range answer.Topics {
		if err := answer.Topics[i].Err; err != nil && err.Retriable {
			return err
		}
	}
	return nil
}

// fresh notes how new a broker's catalog is, and returns whether no other broker had a newer one.
func (t *topics) fresh(cluster id.Cluster, catalog id.Offset) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cluster != cluster { // the address now belongs to another cluster
		t.cluster, t.catalog = cluster, catalog
	}
	t.catalog = max(t.catalog, catalog)
	return catalog == t.catalog
}

// reached notes that the catalog is at least this new.
func (t *topics) reached(catalog id.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.catalog = max(t.catalog, catalog)
}

// created notes that a topic was created. Records produced from now on are not for an earlier topic of that name.
func (t *topics) created(name string, topicID id.TopicID, catalog id.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.catalog = max(t.catalog, catalog)
	if old := (*t.known.Load())[name]; old != nil && old.id < topicID {
		t.replace(func(next map[string]*topic) { delete(next, name) })
		endProducers(old, recreated(name))
	}
}

func recreated(name string) *protocol.Error {
	return protocol.NewError(protocol.CodeTopicRecreated, "topic %s was deleted and recreated", name)
}

func addresses(nodes []protocol.MetadataNode) map[id.Node]string {
	at := make(map[id.Node]string, len(nodes))
	for _, n := range nodes {
		at[n.Node] = n.Gateway
	}
	return at
}

// merge takes over a broker's description of a topic, from a catalog this new. It returns nil if the description is outdated by now.
func (t *topics) merge(about *protocol.MetadataTopic, at map[id.Node]string, catalog id.Offset) *topic {
	n := len(about.Partitions)
	t.mu.Lock()
	defer t.mu.Unlock()
	if catalog < t.catalog {
		return nil
	}
	old := (*t.known.Load())[about.Topic]
	same := old != nil && old.id == about.TopicID
	if same {
		old.size.forget(time.Now())
	}
	if same && len(old.producers) == n {
		old.hear(about.Partitions, at)
		return old
	}
	merged := &topic{name: about.Topic, id: about.TopicID, producers: make([]*partitionProducer, n), leads: make([]leading, n), size: new(batchSize)}
	if same {
		merged.size, merged.former = old.size, old
		old.mu.Lock()
		copy(merged.leads, old.leads)
		old.mu.Unlock()
	}
	merged.hear(about.Partitions, at)
	for i := range merged.producers {
		if same && i < len(old.producers) {
			merged.producers[i] = old.producers[i]
			continue
		}
		merged.producers[i] = newPartitionProducer(t.client, merged, int32(i))
	}
	t.replace(func(next map[string]*topic) { next[about.Topic] = merged })
	if same {
		t.client.reader.widen(merged, len(old.producers))
	}
	if old != nil && !same {
		endProducers(old, recreated(old.name))
	}
	return merged
}

// forget drops a topic and ends its partition producers, if it has the given id; 0: any.
func (t *topics) forget(name string, topicID id.TopicID, why *protocol.Error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := (*t.known.Load())[name]
	if old == nil || (topicID != 0 && old.id != topicID) {
		return
	}
	t.replace(func(next map[string]*topic) { delete(next, name) })
	endProducers(old, why)
}

// gone is forget after a broker's error.
func (t *topics) gone(name string, topicID id.TopicID, err error) {
	var refusal *protocol.Error
	if errors.As(err, &refusal) {
		t.forget(name, topicID, refusal)
	}
}

// refresh asks about a known topic again in the background, one question at a time.
func (t *topics) refresh(name string) {
	if known := (*t.known.Load())[name]; known != nil {
		t.relearn(known, &known.asking)
	}
}

// relearn asks about a known topic again in the background, unless asking says that a question is open.
func (t *topics) relearn(known *topic, asking *atomic.Bool) {
	if !asking.CompareAndSwap(false, true) {
		return
	}
	known.mu.Lock()
	known.looked = time.Now()
	known.mu.Unlock()
	started := t.client.run(func() {
		defer asking.Store(false)
		// After an error the known description stays in use, and its users ask again.
		_, _ = t.learn(t.client.closing, known.name)
	})
	if !started {
		asking.Store(false)
	}
}

// watch remembers which partitions are led from an address. The returned function asks who leads them now, and tells whether another broker leads any
// of them.
func (t *topics) watch(address string) (deposed func() bool) {
	// A request that waits for its answer may have been sent just before another broker came to lead.
	then := time.Now().Add(-patience - t.client.settings.fetchWait)
	led := map[string][]int32{} // by topic
	for name, topic := range *t.known.Load() {
		if numbers := topic.ledSince(address, then); len(numbers) > 0 {
			led[name] = numbers
		}
	}
	// A refresh may itself wait for the doubted broker, so these questions have flags of their own.
	asking := make(map[string]*atomic.Bool, len(led))
	for name := range led {
		asking[name] = new(atomic.Bool)
	}
	look := func() bool {
		for name, numbers := range led { // any order
			topic := (*t.known.Load())[name]
			if topic == nil {
				continue
			}
			t.relearn(topic, asking[name])
			if slices.ContainsFunc(numbers, func(n int32) bool {
				leader := topic.leader(n)
				return leader != "" && leader != address
			}) {
				return true
			}
		}
		return false
	}
	look()
	return look
}

func (t *topics) replace(change func(map[string]*topic)) {
	known := *t.known.Load()
	next := make(map[string]*topic, len(known)+1)
	for name, topic := range known {
		next[name] = topic
	}
	change(next)
	t.known.Store(&next)
}

func endProducers(t *topic, why *protocol.Error) {
	for life := t; life != nil; life = life.former {
		life.why.Store(why)
	}
	for _, p := range t.producers {
		p.end(why)
	}
}

// eachProducer calls f with the producer of every known partition.
func (t *topics) eachProducer(f func(*partitionProducer)) {
	for _, topic := range *t.known.Load() {
		for _, p := range topic.producers {
			f(p)
		}
	}
}
