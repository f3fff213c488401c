package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/cmd/troupe/internal/schemacopy"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

// The states of a topic.
const (
	StatePending   = "pending"   // it has no mirror yet
	StateRefused   = "refused"   // it cannot be mirrored
	StateMirroring = "mirroring" // a run copies it
	StatePaused    = "paused"    // no run has reported on it recently
	StateDiverged  = "diverged"  // the source has lost records that were copied
	StateDeleted   = "deleted"   // the source no longer has it
	StateCutOver   = "cut-over"  // the target accepts writes
)

// Status is the state of a migration.
type Status struct {
	Topics []TopicStatus `json:"topics"` // sorted by name
	// Problems describes the losses, with their partitions and offsets, and the topics that are not copied.
	Problems []string `json:"problems"`
	// Groups describes the offsets that are not copied yet. It is set by [Migration.CompareGroups].
	Groups []string `json:"pending_groups,omitempty"`
	// Copied is set only by a run.
	Copied *Copied `json:"copied,omitempty"`
	// Schemas is set by the command if it also copies a schema registry.
	Schemas *schemacopy.Report `json:"schemas,omitempty"`

	omissions int // the losses and denials that a run's carriers have found
}

// Copied is the work of one run.
type Copied struct {
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`
	Groups  int   `json:"groups"`
}

// TopicStatus is the state of one topic.
type TopicStatus struct {
	Topic      string            `json:"topic"`
	State      string            `json:"state"`
	Lag        int64             `json:"lag"`
	Fenced     bool              `json:"fenced,omitempty"`
	Error      string            `json:"error,omitempty"` // why it has no mirror
	Partitions []PartitionStatus `json:"partitions"`
}

// PartitionStatus is the state of one partition. After the cut-over, Copied is the end offset at that
// time, and Lag counts the offsets that were written to the source since.
type PartitionStatus struct {
	Partition int32     `json:"partition"`
	Copied    id.Offset `json:"copied"`
	SourceEnd id.Offset `json:"source_end"`
	Lag       int64     `json:"lag"`
	// Oldest estimates the timestamp of the oldest record that is not copied. It is zero if there is none,
	// or if it is unknown.
	Oldest time.Time `json:"oldest_uncopied,omitzero"`
	// Blocked reports that the copy waits for an open transaction, which Transaction names if it is known.
	Blocked     bool         `json:"blocked,omitempty"`
	Transaction string       `json:"transaction,omitempty"`
	Gaps        []mirror.Gap `json:"gaps,omitempty"`
	Skipped     []mirror.Gap `json:"skipped,omitempty"` // records of the source that the target rejects
	Error       string       `json:"error,omitempty"`
	// Updated is when SourceEnd was read from the source. It is zero if it never was.
	Updated time.Time `json:"updated,omitzero"`

	openGaps []mirror.Gap // those that retention has not passed
	rejected bool         // Error concerns a record that can be skipped
}

// Err returns a *LossError if there are problems.
func (s *Status) Err() error { return lossError(s.Problems) }

// stuck reports whether a run should end: a producer has been left behind, or all topics have failed.
func (s *Status) stuck() bool {
	failed := 0
	for _, t := range s.Topics {
		if t.State == StateCutOver && t.Lag > 0 {
			return true
		} else if t.State == StateRefused || t.State == StateDiverged {
			failed++
		}
	}
	return failed > 0 && failed == len(s.Topics)
}

func waitingStatus(topic string, reason error) TopicStatus {
	t := TopicStatus{Topic: topic, State: StatePending, Partitions: []PartitionStatus{}}
	if reason != nil {
		t.Error = reason.Error()
	}
	if isRefusal(reason) {
		t.State = StateRefused
	}
	return t
}

// add appends a partition. cut is nil unless the topic is cut over.
func (t *TopicStatus) add(p mirror.Progress, updated time.Time, cut *cutover) {
	number := int32(len(t.Partitions))
	if cut != nil {
		// A partition that was added later has no end. If the ends have expired, late writes are not known.
		p = mirror.Progress{Copied: cut.ends[number], SourceEnd: p.SourceEnd, Gaps: p.Gaps, Skipped: p.OpenSkips()}
		if len(cut.ends) == 0 {
			p.Copied = p.SourceEnd
		}
	}
	s := PartitionStatus{
		Partition: number, Copied: p.Copied, SourceEnd: p.SourceEnd, Lag: p.Lag(), Blocked: p.Blocked && p.Lag() > 0,
		Gaps: p.Gaps, Error: p.Error, Updated: updated, Skipped: p.OpenSkips(), openGaps: p.OpenGaps(),
		rejected: p.Rejected && !p.Diverged,
	}
	if p.Oldest > 0 && s.Lag > 0 {
		s.Oldest = time.UnixMilli(int64(p.Oldest)).UTC()
	}
	if !p.Diverged {
		s.SourceEnd = max(s.SourceEnd, s.Copied) // the copy can be newer than the reading of the source
	} else {
		t.State = StateDiverged
	}
	t.Partitions, t.Lag = append(t.Partitions, s), t.Lag+s.Lag
}

func newStatus(topics []TopicStatus) *Status {
	slices.SortFunc(topics, func(a, b TopicStatus) int { return cmp.Compare(a.Topic, b.Topic) })
	s := &Status{Topics: append([]TopicStatus{}, topics...), Problems: []string{}}
	for _, t := range topics {
		s.Problems = append(s.Problems, t.problems(true)...)
	}
	return s
}

func (t *TopicStatus) problems(withGaps bool) (problems []string) {
	if t.State == StateRefused {
		problems = append(problems, fmt.Sprintf("%s: not copied: %s", t.Topic, t.Error))
	}
	for _, p := range t.Partitions {
		name := TopicPartition{t.Topic, p.Partition}
		for _, gap := range p.openGaps {
			if withGaps && t.State != StateCutOver { // the cut-over has accepted them
				problems = append(problems, gapText(name, gap))
			}
		}
		if p.Error != "" && (withGaps || !p.rejected) {
			problems = append(problems, fmt.Sprintf("%v: %s", name, p.Error))
		}
		if p.Lag > 0 && t.State == StateCutOver {
			problems = append(problems, lateWriteText(name, p.Copied, p.SourceEnd))
		} else if p.Lag > 0 && t.State == StateDeleted {
			problems = append(problems, gapText(name, mirror.Gap{First: p.Copied, Next: p.SourceEnd}))
		}
	}
	return problems
}

// skips describes the records that were left out on request.
func (t *TopicStatus) skips() (lines []string) {
	for _, p := range t.Partitions {
		for _, gap := range p.Skipped {
			lines = append(lines, skipText(TopicPartition{t.Topic, p.Partition}, gap))
		}
	}
	return lines
}

// Notes describes the differences that are not problems.
func (s *Status) Notes() (lines []string) {
	for _, t := range s.Topics {
		lines = append(lines, t.skips()...)
	}
	return append(lines, s.Groups...)
}

// CompareGroups adds the groups whose offsets differ to a status. They are problems if a run cannot copy them.
func (m *Migration) CompareGroups(ctx context.Context, s *Status) {
	o, err := m.groupsOnce(false, false).carry(ctx, true)
	if err != nil {
		m.warnf("some groups are not compared: %v", err)
	}
	slices.Sort(o.Pending)
	slices.Sort(o.Losses)
	s.Groups, s.Problems = o.Pending, append(s.Problems, o.Losses...)
}

func lateWriteText(name TopicPartition, first, next id.Offset) string {
	return fmt.Sprintf("%v: offsets %d to %d are in the source but came after the cut-over; stop their producer, "+
		"produce the records to the target, and leave the topic out with --exclude-topic", name, first, next-1)
}

// status returns what the run knows.
func (r *runner) status() *Status {
	groups := r.groups.count()
	left, _ := r.omissions.sum()
	r.mu.Lock()
	defer r.mu.Unlock()
	var topics []TopicStatus
	for name, reason := range r.waiting {
		if r.topics[name] == nil || isRefusal(reason) {
			topics = append(topics, waitingStatus(name, reason))
		}
	}
	for name, t := range r.topics {
		if isRefusal(r.waiting[name]) {
			continue
		}
		s := TopicStatus{Topic: name, State: StateMirroring}
		if t.cutover != nil {
			s.State = StateCutOver
		} else if t.missing {
			s.State = StateDeleted
		}
		for _, p := range t.partitions {
			s.add(p.progress, p.sourceSeen, t.cutover)
		}
		topics = append(topics, s)
	}
	status := newStatus(topics)
	status.Copied = &Copied{Records: r.records, Bytes: r.bytes, Groups: groups}
	status.omissions = len(left.Losses) + len(left.Denials)
	return status
}

// Status reads the state of the selected topics from both clusters. If m.Source is nil, the source's
// offsets are those that a run has last stored.
func (m *Migration) Status(ctx context.Context) (*Status, error) {
	v := statusView{Migration: m, sources: map[string]Topic{}}
	var err error
	var retired retiredTopics
	if v.targets, retired, err = m.exportTarget(ctx); err != nil {
		return nil, err
	}
	if v.stored, err = mirror.Read(ctx, m.Target); err != nil {
		return nil, err
	}
	if v.cutovers, err = m.readCutovers(ctx); err != nil {
		return nil, err
	}
	var topics []TopicStatus
	var listed []Topic
	if m.Source != nil {
		cluster, err := m.Source.Describe(ctx, m.Selection)
		if err != nil {
			return nil, err
		}
		listed = cluster.Topics
	}
	for _, t := range listed {
		v.sources[t.Name] = t
		if target, exists := v.targets[t.Name]; retired.has(t) {
			topics = append(topics, TopicStatus{Topic: t.Name, State: StateCutOver, Partitions: []PartitionStatus{}})
		} else if !exists {
			topics = append(topics, waitingStatus(t.Name, t.Err))
		} else if err := conflict(t, target); err != nil && t.Err == nil {
			topics = append(topics, waitingStatus(t.Name, err))
			delete(v.targets, t.Name)
		}
	}
	mirrors := m.selectedMirrors(v.targets)
	if v.ends, err = m.targetEnds(ctx, mirrors); err != nil {
		return nil, err
	}
	if m.Source != nil { // after the target, which follows it
		polling, cancel := context.WithTimeout(ctx, pollTimeout)
		defer cancel()
		v.offsets = m.Source.Offsets(polling, listed)
	}
	for _, target := range mirrors {
		topics = append(topics, v.topic(target))
	}
	for _, name := range m.Selection.Topics {
		if m.Selection.Includes(name) && !slices.ContainsFunc(topics, func(t TopicStatus) bool { return t.Topic == name }) {
			return nil, fmt.Errorf("topic %q is not part of a migration", name)
		}
	}
	status := newStatus(topics)
	if m.Source != nil {
		m.Source.nameTransactions(ctx, status)
	}
	return status, nil
}

// selectedMirrors returns the selected topics that are or were mirrors, sorted by name.
func (m *Migration) selectedMirrors(targets map[string]client.ExportedTopic) (mirrors []client.ExportedTopic) {
	for name, t := range targets {
		if t.Mirror && m.Selection.Includes(name) {
			mirrors = append(mirrors, t)
		}
	}
	slices.SortFunc(mirrors, func(a, b client.ExportedTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	return mirrors
}

// targetEnds returns the end offsets of the mirrors that are not cut over.
func (m *Migration) targetEnds(ctx context.Context, mirrors []client.ExportedTopic) (map[TopicPartition]id.Offset, error) {
	var mu sync.Mutex
	ends := map[TopicPartition]id.Offset{}
	return ends, task.All(mirrors, maxTopicChanges, func(t client.ExportedTopic) error {
		if t.Phase != protocol.RestoreLoading {
			return nil
		}
		listed, err := m.Target.ListOffsets(ctx, t.Topic, client.FromEnd())
		mu.Lock()
		defer mu.Unlock()
		for _, p := range listed {
			ends[TopicPartition{t.Topic, p.Partition}] = p.LogEnd
		}
		return err
	})
}

// statusView is what Status has read from the clusters.
type statusView struct {
	*Migration
	sources  map[string]Topic
	offsets  map[TopicPartition]Offsets
	targets  map[string]client.ExportedTopic
	ends     map[TopicPartition]id.Offset
	stored   map[string]map[int32]mirror.Progress
	cutovers map[string]*cutover
}

func (v *statusView) topic(target client.ExportedTopic) TopicStatus {
	source, listed := v.sources[target.Topic]
	cut := cmp.Or(v.cutovers[target.Topic], new(cutover))
	s := TopicStatus{Topic: target.Topic, State: StatePaused, Fenced: cut.fenced}
	for _, p := range v.stored[target.Topic] {
		if time.Since(p.Updated) < mirror.StaleAfter {
			s.State = StateMirroring
		}
	}
	if target.Phase != protocol.RestoreLoading {
		s.State, target.Partitions = StateCutOver, int32(len(cut.ends))
	} else if cut = nil; v.Source != nil && !listed {
		s.State = StateDeleted
	}
	for number := range max(target.Partitions, int32(len(source.Partitions))) {
		name := TopicPartition{target.Topic, number}
		p, tracked := v.stored[name.Topic][number]
		p.Copied = v.ends[name]
		if o, known := v.offsets[name]; known && o.Err == nil {
			p.Updated = time.Now()
			observe(&p, o, name, cut == nil && (tracked || p.Copied > 0), isRepartitionTopic(target))
		} else if known {
			v.warnf("%v: %v", name, o.Err)
		}
		s.add(p, p.Updated, cut)
	}
	return s
}

// observe updates stored progress with the source's offsets. If the copy has begun, it adds the losses
// that no run has seen yet.
func observe(p *mirror.Progress, o Offsets, name TopicPartition, begun, purged bool) {
	start, end := id.Offset(o.Start), id.Offset(o.End)
	p.Start = min(start, p.Copied)
	p.SourceEnd, p.Blocked = end, o.Stable < o.End && p.Copied >= id.Offset(o.Stable)
	switch {
	case !begun || p.Diverged:
	case start > p.Copied && !purged:
		p.Gaps = mergeGaps(p.Gaps, []mirror.Gap{{First: p.Copied, Next: start}})
	case end < p.Copied:
		p.Diverged, p.Error = true, divergedText(name, truncated(end, p.Copied))
	}
}
