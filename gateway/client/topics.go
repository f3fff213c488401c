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

// topics caches the metadata of the topics in use. Reading it takes no lock.
type topics struct {
	client *Client
	known  atomic.Pointer[map[string]*topic] // copied for each change

	mu      sync.Mutex // held to replace known
	cluster id.Cluster // the cluster that catalog refers to
	catalog id.Offset  // highest catalog offset seen; metadata with a lower one is stale
	// identity is for new partition producers. It is replaced whenever one is dropped, because that
	// partition may come back: a broker of another cluster may have denied its existence.
	identity *identitySource
}

// topic is the metadata for one topic ID. A topic that is deleted and recreated gets a new one.
type topic struct {
	name      string
	id        id.TopicID
	producers []*partitionProducer // by partition
	// sticky is the partition that gets records without a key, until its batch is closed.
	sticky     atomic.Int32
	refreshing atomic.Bool // a refresh is in progress
	size       *batchSize  // learned batch size limit
	// keyIndex is the batch.Partitioner of an indexed topic, or 0.
	keyIndex atomic.Uint32

	mu         sync.Mutex
	leaders    []leaderHint // by partition
	lastLookup time.Time    // when the metadata was last received or requested
	// cause is set when the topic was deleted.
	cause atomic.Pointer[protocol.Error]
	// former is the metadata from before partitions were added, which readers and partition
	// producers may still use. Leader changes and the topic's deletion are applied to it too.
	former *topic
}

func newTopics(c *Client) *topics {
	t := &topics{client: c, identity: newIdentitySource()}
	t.known.Store(&map[string]*topic{})
	return t
}

// get returns a topic's metadata, fetching it if it is not cached.
func (t *topics) get(ctx context.Context, name string) (*topic, error) {
	if known := (*t.known.Load())[name]; known != nil {
		return known, nil
	}
	return t.learn(ctx, name)
}

// learn fetches a topic's metadata. If the topic ID is unchanged, its partition producers continue;
// otherwise they end.
func (t *topics) learn(ctx context.Context, name string) (*topic, error) {
	action := "look up topic " + name
	for {
		resp, err := t.fetchMetadata(ctx, action, name)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(resp.Topics, func(meta protocol.MetadataTopic) bool { return meta.Topic == name })
		if i < 0 {
			return nil, wrapError(action, protocol.NewError(protocol.CodeUnknownTopic,
				"topic %s is missing from the broker's metadata response", name))
		}
		meta := &resp.Topics[i]
		if meta.Err != nil {
			if meta.Err.Code == protocol.CodeUnknownTopic {
				t.forget(name, 0, meta.Err)
			}
			return nil, wrapError(action, meta.Err)
		}
		t.client.cluster.learn(resp.Nodes, isCutOff(resp))
		if merged := t.merge(meta, addresses(resp.Nodes), resp.Catalog); merged != nil {
			merged.updateNearby(meta.Partitions, resp.Nodes, t.client.settings.rack)
			return merged, nil
		}
	}
}

// fetchMetadata requests a topic's metadata, trying other brokers until a response is at least as
// new as all earlier ones.
func (t *topics) fetchMetadata(ctx context.Context, action, name string) (*protocol.MetadataResponse, error) {
	deadline := time.Now().Add(t.client.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		var resp protocol.MetadataResponse
		err := t.client.cluster.query(ctx, action, &protocol.MetadataRequest{Topics: []string{name}}, &resp)
		if err != nil {
			return &resp, err
		}
		retryErr := retriableTopicError(&resp)
		if t.fresh(resp.Cluster, resp.Catalog) && retryErr == nil {
			return &resp, nil
		}
		if retryErr == nil {
			retryErr = protocol.NewError(protocol.CodeNotReady, "all reachable brokers have stale metadata")
		}
		t.client.cluster.rotate()
		pause := backoff(attempt, nil)
		if time.Now().Add(pause).After(deadline) || wait(ctx, t.client.closing, pause) != nil {
			return nil, wrapError(action, retryErr)
		}
	}
}

// retriableTopicError returns the reason why a broker cannot describe a topic yet, or nil.
func retriableTopicError(resp *protocol.MetadataResponse) *protocol.Error {
	for i := range resp.Topics {
		if err := resp.Topics[i].Err; err != nil && err.Retriable {
			return err
		}
	}
	return nil
}

// fresh records a broker's catalog offset, and reports whether it is the highest seen.
func (t *topics) fresh(cluster id.Cluster, catalog id.Offset) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cluster != cluster { // the address now belongs to another cluster
		t.cluster, t.catalog = cluster, catalog
	}
	t.catalog = max(t.catalog, catalog)
	return catalog == t.catalog
}

// reached records that the catalog has reached the given offset.
func (t *topics) reached(catalog id.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.catalog = max(t.catalog, catalog)
}

// created records that a topic was created, so that later records do not go to an earlier topic of
// that name.
func (t *topics) created(name string, topicID id.TopicID, catalog id.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.catalog = max(t.catalog, catalog)
	if old := (*t.known.Load())[name]; old != nil && old.id < topicID {
		t.drop(old, recreated(name))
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

// merge stores a topic's metadata, which comes from the given catalog offset. It returns nil if
// that offset is stale by now.
func (t *topics) merge(meta *protocol.MetadataTopic, at map[id.Node]string, catalog id.Offset) *topic {
	n := len(meta.Partitions)
	t.mu.Lock()
	defer t.mu.Unlock()
	if catalog < t.catalog {
		return nil
	}
	old := (*t.known.Load())[meta.Topic]
	same := old != nil && old.id == meta.TopicID
	if same {
		old.size.forget(time.Now())
	}
	if same && len(old.producers) == n {
		old.setKeyIndex(meta.KeyIndex)
		old.updateLeaders(meta.Partitions, at)
		return old
	}
	if old != nil && (!same || n < len(old.producers)) || old == nil && t.knowsID(meta.TopicID) {
		t.identity = newIdentitySource()
	}
	merged := &topic{name: meta.Topic, id: meta.TopicID, producers: make([]*partitionProducer, n), leaders: make([]leaderHint, n), size: new(batchSize)}
	if same {
		merged.size, merged.former = old.size, old
		old.mu.Lock()
		copy(merged.leaders, old.leaders)
		old.mu.Unlock()
	}
	merged.setKeyIndex(meta.KeyIndex)
	merged.updateLeaders(meta.Partitions, at)
	for i := range merged.producers {
		if same && i < len(old.producers) {
			merged.producers[i] = old.producers[i]
			continue
		}
		merged.producers[i] = newPartitionProducer(t.client, merged, int32(i))
		merged.producers[i].inflight.shared = t.identity
	}
	t.replace(func(next map[string]*topic) { next[meta.Topic] = merged })
	if same {
		t.client.reader.addNewPartitions(merged, len(old.producers))
	}
	if old != nil && !same {
		endProducers(old, recreated(old.name))
	}
	return merged
}

// knowsID reports whether a topic is cached under any name. If it was undeleted under another, its
// partitions have seen the sequence numbers that new partition producers start with.
func (t *topics) knowsID(topicID id.TopicID) bool {
	for _, known := range *t.known.Load() {
		if known.id == topicID {
			return true
		}
	}
	return false
}

// forget drops a topic and ends its partition producers, if it has the given ID. An ID of 0 matches
// any.
func (t *topics) forget(name string, topicID id.TopicID, why *protocol.Error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := (*t.known.Load())[name]
	if old == nil || (topicID != 0 && old.id != topicID) {
		return
	}
	t.drop(old, why)
}

// drop removes a topic and ends its partition producers. The caller holds mu.
func (t *topics) drop(old *topic, why *protocol.Error) {
	t.identity = newIdentitySource()
	t.replace(func(next map[string]*topic) { delete(next, old.name) })
	endProducers(old, why)
}

// gone calls forget if err is a broker's error.
func (t *topics) gone(name string, topicID id.TopicID, err error) {
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) {
		t.forget(name, topicID, brokerErr)
	}
}

// refresh fetches a cached topic's metadata in the background, unless a refresh is in progress.
func (t *topics) refresh(name string) {
	if known := (*t.known.Load())[name]; known != nil {
		t.refreshAsync(known, &known.refreshing)
	}
}

// refreshAsync fetches a cached topic's metadata in the background, unless inProgress is set.
func (t *topics) refreshAsync(known *topic, inProgress *atomic.Bool) {
	if !inProgress.CompareAndSwap(false, true) {
		return
	}
	known.mu.Lock()
	known.lastLookup = time.Now()
	known.mu.Unlock()
	started := t.client.run(func() {
		defer inProgress.Store(false)
		// After an error the cached metadata stays in use, and its users refresh again.
		_, _ = t.learn(t.client.closing, known.name)
	})
	if !started {
		inProgress.Store(false)
	}
}

// watch records which partitions the broker at address leads. The returned function starts a
// metadata refresh, and reports whether any of them has another leader.
func (t *topics) watch(address string) (deposed func() bool) {
	// A pending request may have been sent just before the leader changed.
	then := time.Now().Add(-pingDelay - t.client.settings.fetchWait)
	led := map[string][]int32{} // by topic
	for name, topic := range *t.known.Load() {
		if numbers := topic.ledSince(address, then); len(numbers) > 0 {
			led[name] = numbers
		}
	}
	// An ordinary refresh may itself be waiting for the suspect broker, so these refreshes have
	// their own flags.
	inProgress := make(map[string]*atomic.Bool, len(led))
	for name := range led {
		inProgress[name] = new(atomic.Bool)
	}
	check := func() bool {
		for name, numbers := range led { // any order
			topic := (*t.known.Load())[name]
			if topic == nil {
				continue
			}
			t.refreshAsync(topic, inProgress[name])
			if slices.ContainsFunc(numbers, func(n int32) bool {
				leader := topic.leader(n)
				return leader != "" && leader != address
			}) {
				return true
			}
		}
		return false
	}
	check()
	return check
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
	for version := t; version != nil; version = version.former {
		version.cause.Store(why)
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
