package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/origin"
)

// maxResponseBytes limits a response of the source. It leaves room for the largest batch that the
// target can store.
const maxResponseBytes = 128 << 20

// Source is a connection to the cluster that is copied, over the Kafka protocol.
type Source struct {
	// Client sends single requests. It neither consumes nor produces.
	Client *kgo.Client
	// Options create further clients with the same addresses and credentials.
	Options []kgo.Opt
}

// OpenSource returns a Source. It connects at the first request. The caller must close it.
func OpenSource(options ...kgo.Opt) (*Source, error) {
	options = slices.Clip(append([]kgo.Opt{
		kgo.ClientID("troupe-migrate"), kgo.BrokerMaxReadBytes(maxResponseBytes), kgo.DisableClientMetrics(),
	}, options...))
	c, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	return &Source{Client: c, Options: options}, nil
}

// Close closes the connections.
func (s *Source) Close() { s.Client.Close() }

// Topic is a topic of the source.
type Topic struct {
	Name string
	ID   [16]byte // zero before Kafka 2.8
	// Origin is a nonzero hash of the cluster's ID and the topic's ID. The target stores it, so a
	// topic that was recreated, or that belongs to another cluster, is never appended to the copy.
	Origin     uint64
	Partitions []Partition // indexed by number
	Replicas   int         // of the first partition
	// Err is set if the source lists the topic but cannot describe it.
	Err error
}

// Partition is the leadership of a partition in the source.
type Partition struct {
	Leader int32 // -1 if there is none
	Epoch  int32 // -1 if the source does not report it
}

// Cluster is the source's metadata.
type Cluster struct {
	ID     string
	Topics []Topic // the selected ones, sorted by name
	// Unmatched lists the names in Selection.Exclude that match no topic.
	Unmatched []string
	// Missing lists the names in Selection.Topics that do not exist or may not be described.
	Missing []string
	// Retired lists the selected topics that were deleted in the target after their cut-over.
	// [Migration.Describe] moves them here from Topics.
	Retired []string
}

// Describe returns the selected topics. It asks for all topics, because a request that names one can
// make an old broker create it.
func (s *Source) Describe(ctx context.Context, selection Selection) (*Cluster, error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, s.Client)
	if err != nil {
		return nil, sourceError("list topics", err)
	}
	c, exists := new(Cluster), map[string]bool{}
	if resp.ClusterID != nil {
		c.ID = *resp.ClusterID
	}
	for _, t := range resp.Topics {
		if t.Topic == nil || t.IsInternal {
			continue
		}
		exists[*t.Topic] = true
		if selection.Includes(*t.Topic) {
			c.Topics = append(c.Topics, newTopic(c.ID, t))
		}
	}
	slices.SortFunc(c.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	found := func(name string) bool { return exists[name] }
	c.Missing = slices.DeleteFunc(slices.Clone(selection.Topics), found)
	c.Unmatched = slices.DeleteFunc(slices.Clone(selection.Exclude), found)
	return c, nil
}

func newTopic(cluster string, described kmsg.MetadataResponseTopic) Topic {
	t := Topic{Name: *described.Topic, ID: described.TopicID, Err: kerr.ErrorForCode(described.ErrorCode)}
	t.Origin = origin.Of(cluster, t.ID, t.Name)
	t.Partitions = slices.Repeat([]Partition{{Leader: -1, Epoch: -1}}, len(described.Partitions))
	for _, p := range described.Partitions {
		if p.Partition < 0 || int(p.Partition) >= len(t.Partitions) {
			t.Err = fmt.Errorf("the source lists partition %d of %d", p.Partition, len(t.Partitions))
			break
		}
		t.Partitions[p.Partition] = Partition{Leader: p.Leader, Epoch: p.LeaderEpoch}
		if p.Partition == 0 {
			t.Replicas = len(p.Replicas)
		}
	}
	if t.Err == nil && len(t.Partitions) == 0 {
		t.Err = kerr.LeaderNotAvailable
	}
	return t
}

// Describe returns the selected topics of the source. Unlike [Source.Describe], it fails if the
// selection names a topic that does not exist, and warns about an exclusion that matches none.
func (m *Migration) Describe(ctx context.Context) (*Cluster, error) {
	c, err := m.Source.Describe(ctx, m.Selection)
	switch {
	case err != nil:
		return nil, err
	case len(c.Missing) > 0:
		return nil, fmt.Errorf("topic %q does not exist in the source, is internal, or may not be described by "+
			"this user", c.Missing[0])
	case len(m.Selection.Topics) > 0 && len(c.Topics) == 0:
		return nil, errors.New("--exclude-topic leaves out every topic that --topic selects")
	}
	for _, name := range c.Unmatched {
		m.warnf("--exclude-topic %q matches no topic in the source", name)
	}
	_, retired, err := m.exportTarget(ctx)
	retired.setAside(c)
	return c, err
}

// Offsets are the bounds of a partition in the source.
type Offsets struct {
	Start  int64 // log start offset
	Stable int64 // last stable offset: below End while a transaction is open
	End    int64 // high watermark
	Err    error // set if the offsets are unknown
}

// Offsets returns the bounds of all partitions of the topics.
func (s *Source) Offsets(ctx context.Context, topics []Topic) map[TopicPartition]Offsets {
	// The bounds only rise. In this order, Stable is below End only if a transaction is open.
	starts := s.listOffsets(ctx, topics, earliestOffset, 0)
	ends := s.listOffsets(ctx, topics, latestOffset, 0)
	stables := s.listOffsets(ctx, topics, latestOffset, readCommitted)
	all := map[TopicPartition]Offsets{}
	for p, end := range ends {
		all[p] = Offsets{
			Start: starts[p].offset, Stable: min(stables[p].offset, end.offset), End: end.offset,
			Err: cmp.Or(starts[p].err, stables[p].err, end.err),
		}
	}
	return all
}

// readCommitted is the isolation level read_committed.
const readCommitted = 1

// The timestamps that stand for the ends of a log in ListOffsets.
const (
	latestOffset   = -1
	earliestOffset = -2
)

type listedOffset struct {
	offset int64
	err    error
}

// listOffsets returns a result for every partition.
func (s *Source) listOffsets(ctx context.Context, topics []Topic, at int64,
	isolation int8) map[TopicPartition]listedOffset {
	req, all := kmsg.NewPtrListOffsetsRequest(), map[TopicPartition]listedOffset{}
	req.IsolationLevel = isolation
	for _, t := range topics {
		rt := kmsg.NewListOffsetsRequestTopic()
		rt.Topic = t.Name
		for i := range t.Partitions {
			rp := kmsg.NewListOffsetsRequestTopicPartition()
			rp.Partition, rp.Timestamp = int32(i), at
			rt.Partitions = append(rt.Partitions, rp)
		}
		req.Topics = append(req.Topics, rt)
	}
	if len(req.Topics) == 0 {
		return all
	}
	resp, err := req.RequestWith(ctx, s.Client) // with an error, resp has the brokers that responded
	unanswered := sourceError("list offsets", cmp.Or(err, errNoResult))
	for _, t := range topics {
		for i := range t.Partitions {
			all[TopicPartition{t.Name, int32(i)}] = listedOffset{err: unanswered}
		}
	}
	if resp == nil {
		return all
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err := sourceError("list offsets", kerr.ErrorForCode(p.ErrorCode))
			all[TopicPartition{t.Topic, p.Partition}] = listedOffset{p.Offset, err}
		}
	}
	return all
}

var errNoResult = errors.New("the response has no result for the partition")

// SourceError is a failed request to the source.
type SourceError struct {
	Action string
	Err    error
}

// Error names the action and the cause.
func (e *SourceError) Error() string {
	return fmt.Sprintf("cannot %s in the source: %v", e.Action, e.Err)
}

// Unwrap returns the cause.
func (e *SourceError) Unwrap() error { return e.Err }

// sourceError returns a *SourceError, or nil if err is nil.
func sourceError(action string, err error) error {
	if err == nil {
		return nil
	}
	return &SourceError{Action: action, Err: err}
}

// address returns the first bootstrap address.
func (s *Source) address() string {
	if seeds, _ := s.Client.OptValue(kgo.SeedBrokers).([]string); len(seeds) > 0 {
		return seeds[0]
	}
	return ""
}
