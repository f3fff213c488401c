package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

// defaultSegmentBytes is the size at which a segment is finished. An interrupted backup loses at
// most this much work per partition in progress.
const defaultSegmentBytes = 64 << 20

// CreateOptions configure Create.
type CreateOptions struct {
	Selection
	NoCredentials bool     // leave out the users' credentials
	NoSchemas     bool     // leave out the schema registry
	Rate          int64    // max bytes per second; 0 is no limit
	Observer      Observer // may be nil

	segmentBytes    int64         // 0 is defaultSegmentBytes
	transactionWait time.Duration // 0 is defaultTransactionWait
}

// creation is a backup in progress.
type creation struct {
	CreateOptions
	client   *client.Client
	dir      *writer
	throttle task.Throttle
	tier     tieredReads
	// previous holds each topic as of its newest backup, by the folder of its first partition.
	previous map[string]*Topic
	// transactionDeadline is when the backup stops waiting for open transactions.
	transactionDeadline time.Time
	announceWait        sync.Once
	warnOfWait          sync.Once

	mu      sync.Mutex
	deleted map[string]bool            // topics that were deleted during the backup
	stable  map[partitionRef]id.Offset // the last stable offset, read together with the partition's End
}

// Create adds a backup of a running cluster to the directory, which it creates if necessary. It reads
// only records that the directory lacks, so it also resumes an interrupted backup. If it had to leave
// out acknowledged records, it succeeds, and the manifest's Omissions lists them.
func (d *Directory) Create(ctx context.Context, c *client.Client, o CreateOptions) (*Manifest, error) {
	if local, ok := d.storage.(localDir); ok {
		if err := checkDirectory(string(local)); err != nil {
			return nil, err
		}
	}
	started := time.Now().UTC()
	exported, err := c.ExportMetadata(ctx, !o.NoCredentials)
	if err != nil {
		return nil, err
	}
	o.Observer = orSilent(o.Observer)
	o.segmentBytes = cmp.Or(o.segmentBytes, defaultSegmentBytes)
	b := &creation{CreateOptions: o, client: c, throttle: task.Throttle{Rate: o.Rate}, deleted: map[string]bool{}}
	m, err := b.describe(exported)
	if err != nil {
		return nil, err
	}
	m.Started, m.Selection = started, o.Selection
	err = d.write(ctx, m.Cluster, o.Observer, func(ctx context.Context, w *writer) error {
		b.dir = w
		return b.complete(ctx, m, exported.Groups)
	})
	if err != nil {
		return nil, err
	}
	return m, nil
}

// complete adds the offsets, records and schemas to a manifest from describe, and commits it.
func (b *creation) complete(ctx context.Context, m *Manifest, groups []protocol.ExportedGroup) (err error) {
	manifests, fenced, err := b.dir.manifests(ctx)
	if err != nil {
		return err
	}
	m.Number = b.nextNumber(manifests)
	if err := b.loadPrevious(ctx, manifests, m.Topics); err != nil {
		return err
	}
	b.removeLeftovers(ctx, fenced, m.Topics)
	if m.Groups, err = b.readGroups(ctx, groups, m.Topics); err != nil {
		return err
	}
	m.DeadLetterUsers = deadLetterUsers(groups)
	if m.Queues, err = b.readQueues(ctx, m.Topics); err != nil {
		return err
	}
	if err := b.copyTopics(ctx, m.Topics); err != nil {
		return err
	}
	m.Topics = slices.DeleteFunc(m.Topics, func(t Topic) bool { return b.deleted[t.Name] })
	for _, g := range pointers(m.Groups) {
		g.Offsets = slices.DeleteFunc(g.Offsets, func(o GroupOffset) bool { return b.deleted[o.Topic] })
	}
	m.Groups = slices.DeleteFunc(m.Groups, func(g Group) bool { return len(g.Settings)+len(g.Offsets) == 0 })
	m.Queues = keepTopics(m.Queues, func(topic string) bool { return !b.deleted[topic] })
	if m.NoSchemas = b.NoSchemas; !b.NoSchemas {
		if m.Schemas, err = b.copySchemas(ctx); err != nil {
			return err
		}
	}
	m.Format = m.lowestFormat()
	if err := b.dir.commit(ctx, m); err != nil {
		return err
	}
	b.dir.checked.Clear()
	return nil
}

// nextNumber returns the number of the new backup. It skips those of fenced manifests, which may yet
// appear.
func (b *creation) nextNumber(manifests []manifestFile) int {
	last := 0
	if len(manifests) > 0 {
		last = manifests[len(manifests)-1].number
	}
	for _, key := range b.dir.lock.fencedKeys() {
		if f, ok := parseManifestKey(key); ok {
			last = max(last, f.number)
		}
	}
	return last + 1
}

// removeLeftovers removes fenced manifests, and the topics' unfinished files. The backup does not
// depend on that, so a failure is only a warning.
func (b *creation) removeLeftovers(ctx context.Context, fenced []manifestFile, topics []Topic) {
	var unfinished []file
	for _, ref := range partitionsOf(pointers(topics)...) {
		for _, f := range b.dir.files.partition(ref) {
			if strings.HasPrefix(path.Base(f.key), tempPrefix) {
				unfinished = append(unfinished, f)
			}
		}
	}
	_, err := b.dir.removeFiles(ctx, unfinished)
	if err == nil && len(fenced) > 0 {
		err = b.dir.removeManifests(ctx, fenced)
	}
	if err != nil && ctx.Err() == nil {
		b.Observer.Warn(fmt.Sprintf("cannot remove the files of an interrupted backup: %v", err))
	}
}

// describe returns a manifest that lacks offsets and segments.
func (b *creation) describe(e *protocol.ExportMetadataResponse) (*Manifest, error) {
	m := &Manifest{ID: rand.Uint64() | 1, Cluster: e.Cluster.String(), Settings: e.Settings, DefaultSettings: e.DefaultSettings}
	name := func(t protocol.ExportedTopic) string { return t.Topic }
	topics, err := choose(b.Selection, e.Topics, name, "the cluster", b.Observer)
	if err != nil {
		return nil, err
	}
	for _, t := range topics {
		if t.Phase == protocol.RestoreLoading && !t.Mirror { // a mirror is saved as an ordinary topic
			if len(b.Topics) > 0 {
				return nil, fmt.Errorf("cannot back up topic %s, because it is being restored", t.Topic)
			}
			b.Observer.Warn(fmt.Sprintf("topic %s is not included, because it is being restored", t.Topic))
			continue
		}
		m.Topics = append(m.Topics, Topic{
			Name: t.Topic, ID: t.TopicID, Created: t.Created, Settings: t.Settings, Inherited: t.Inherited, Level: t.Level,
			InheritsRetention: t.InheritsRetention, LegacyPolicy: t.LegacyPolicy, Partitions: make([]Partition, t.Partitions),
		})
	}
	for _, u := range e.Users {
		user := User{Name: u.User}
		for _, c := range u.Credentials {
			user.Credentials = append(user.Credentials, Credential{c.Mechanism, c.Iterations, c.Salt, c.StoredKey, c.ServerKey})
		}
		m.Users = append(m.Users, user)
	}
	for _, r := range e.Rules {
		m.ACLs = append(m.ACLs, ACL(r))
	}
	m.Quotas = storedQuotas(e.Quotas)
	for _, r := range e.Revocations {
		m.Revocations = append(m.Revocations, Revocation(r))
	}
	return m, nil
}

// loadPrevious fills b.previous for the given topics.
func (b *creation) loadPrevious(ctx context.Context, manifests []manifestFile, topics []Topic) error {
	b.previous = map[string]*Topic{}
	for _, f := range slices.Backward(manifests) {
		m, err := b.dir.readManifest(ctx, f)
		if errors.As(err, new(*DamageError)) {
			b.Observer.Warn(err.Error() + "; existing segment files will be verified before they are reused")
			break
		} else if err != nil {
			return err
		}
		for _, t := range pointers(m.Topics) {
			b.previous[t.partitionDir(0)] = cmp.Or(b.previous[t.partitionDir(0)], t)
		}
		isNew := func(t Topic) bool { return b.previous[t.partitionDir(0)] == nil }
		if m.Selection.String() == "" || !slices.ContainsFunc(topics, isNew) {
			break
		}
	}
	return nil
}

// readGroups returns the groups' settings, and their offsets in the given topics.
func (b *creation) readGroups(ctx context.Context, configured []protocol.ExportedGroup, topics []Topic) ([]Group, error) {
	listed, err := b.client.ListGroups(ctx)
	if err != nil {
		return nil, err
	}
	byName := map[string]Group{}
	for _, g := range listed {
		byName[g.Group] = Group{Name: g.Group}
	}
	for _, g := range configured {
		byName[g.Group] = Group{Name: g.Group, Settings: g.Settings}
	}
	all := slices.SortedFunc(maps.Values(byName), func(a, b Group) int { return cmp.Compare(a.Name, b.Name) })
	partitions := map[client.TopicID]int{}
	for _, t := range topics {
		partitions[t.ID] = len(t.Partitions)
	}
	return all, task.Each(ctx, pointers(all), workers, func(ctx context.Context, g *Group) error {
		offsets, err := b.client.GroupPosition(ctx, g.Name, nil)
		for _, o := range offsets {
			switch {
			case int(o.Partition) >= partitions[o.TopicID]:
			case o.Err != nil:
				return o.Err
			case o.Offset >= 0:
				g.Offsets = append(g.Offsets, GroupOffset{o.Topic, o.Partition, o.Offset, []byte(o.Metadata)})
			}
		}
		return err
	})
}

// copyTopics fixes the offsets that the backup covers, and then copies the missing records.
func (b *creation) copyTopics(ctx context.Context, topics []Topic) error {
	described := map[partitionRef]protocol.DescribedPartition{} // see describeForPlan
	b.stable = map[partitionRef]id.Offset{}
	b.transactionDeadline = time.Now().Add(cmp.Or(b.transactionWait, defaultTransactionWait))
	err := task.Each(ctx, pointers(topics), workers, func(ctx context.Context, t *Topic) error {
		partitions, err := b.describeForPlan(ctx, t)
		if err == nil {
			err = b.readBounds(ctx, t)
		}
		b.mu.Lock()
		for _, p := range partitions {
			described[partitionRef{t, int(p.Partition)}] = p
		}
		b.mu.Unlock()
		return b.unlessDeleted(t, err)
	})
	if err != nil {
		return err
	}
	var copies []*partitionCopy
	var missing int64
	for _, ref := range partitionsOf(pointers(topics)...) {
		if b.deleted[ref.topic.Name] {
			continue
		}
		p := &partitionCopy{creation: b, partitionRef: ref, stableEnd: b.stable[ref]}
		if state := described[ref].Tier; state != nil {
			p.tierEnd = state.End
		}
		if err := p.chooseGeneration(ctx, described[ref]); err != nil {
			return err
		}
		copies, missing = append(copies, p), missing+p.missing(described[ref])
	}
	b.Observer.Begin("copying", missing)
	return task.Each(ctx, copies, workers, func(ctx context.Context, p *partitionCopy) error {
		return b.unlessDeleted(p.topic, p.run(ctx))
	})
}

// readBounds sets each partition's Start, End and LogEnd.
func (b *creation) readBounds(ctx context.Context, t *Topic) error {
	first, listed, err := b.awaitTransactions(ctx, t)
	if err != nil {
		return err
	}
	for i := range t.Partitions {
		switch l := listed[i]; {
		case l.TopicID != t.ID:
			return protocol.CodeTopicRecreated
		case l.Err != nil:
			return fmt.Errorf("cannot back up %s/%d; repair it, or use --exclude-topic: %w", t.Name, i, l.Err)
		default:
			logEnd := max(l.StableOffset, first[i].LogEnd)
			t.Partitions[i] = Partition{Start: l.LogStart, End: l.Offset, LogEnd: &logEnd}
			b.mu.Lock()
			b.stable[partitionRef{t, i}] = l.StableOffset
			b.mu.Unlock()
		}
	}
	return nil
}

// listEnds returns the end offsets of at least the topic's partitions. It retries while a broker
// with a stale catalog omits those that were just added.
func (b *creation) listEnds(ctx context.Context, t *Topic) ([]protocol.ListedOffset, error) {
	for deadline := time.Now().Add(leaderTimeout); ; {
		listed, err := b.client.ListOffsets(ctx, t.Name, client.FromEnd())
		switch {
		case err != nil || len(listed) >= len(t.Partitions):
			return listed, err
		case len(listed) > 0 && listed[0].TopicID != t.ID:
			return nil, protocol.CodeTopicRecreated
		case time.Now().After(deadline):
			return nil, fmt.Errorf("cannot back up %s: after %v, the broker lists only %d of its %d partitions",
				t.Name, leaderTimeout, len(listed), len(t.Partitions))
		}
		if err := awaitRetry(ctx); err != nil {
			return nil, err
		}
	}
}

// unlessDeleted returns err, unless it means that the topic was deleted during the backup.
func (b *creation) unlessDeleted(t *Topic, err error) error {
	if !errors.Is(err, protocol.CodeUnknownTopic) && !errors.Is(err, protocol.CodeTopicRecreated) {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.deleted[t.Name] {
		b.deleted[t.Name] = true
		b.Observer.Warn(fmt.Sprintf("topic %s is not included, because it was deleted during the backup", t.Name))
	}
	return nil
}
