package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/troupe/internal/schemacopy"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
)

// The values of PlannedTopic.Action.
const (
	actionCopy   = "copy"
	actionResume = "resume"
	actionDone   = "none"
	actionRefuse = "refuse"
)

// Plan describes what a migration would copy, change, leave out and refuse.
type Plan struct {
	Topics []*PlannedTopic `json:"topics"`
	Groups int             `json:"groups"` // consumer groups in the source
	ACLs   int             `json:"acls"`   // ACLs that would be added
	// Users lists the source's users that the target lacks.
	Users []string `json:"users_to_create"`
	// Quotas lists the client quotas that would be added, as arguments of `troupe quota set`.
	Quotas []string `json:"quotas"`
	// Problems lists what the migration would refuse.
	Problems []string `json:"problems"`
	// Warnings lists what needs a decision before the cut-over.
	Warnings []string `json:"warnings"`
	// NotCopied lists what stays behind.
	NotCopied []string `json:"not_copied"`
	// Schemas is set by the command if it also copies a schema registry.
	Schemas *schemacopy.Report `json:"schemas,omitempty"`
}

// PlannedTopic is a topic of the source.
type PlannedTopic struct {
	Name       string `json:"topic"`
	Action     string `json:"action"` // copy, resume, none (it is cut over) or refuse
	Partitions int    `json:"partitions"`
	Offsets    int64  `json:"offsets"` // between the start and end of its partitions
	// Bytes is the size of one replica, or -1 if the source does not report it.
	Bytes     int64 `json:"bytes"`
	Compacted bool  `json:"compacted"`
	// Settings has the effective values that are copied.
	Settings map[string]string `json:"settings,omitempty"`
}

// planner builds a Plan.
type planner struct {
	*Migration
	*Plan
	topics  []Topic
	exports map[string]topicExport
}

func (p *Plan) addWarning(format string, values ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, values...))
}

func (p *Plan) refuse(t *PlannedTopic, reason any) {
	t.Action = actionRefuse
	p.Problems = append(p.Problems, fmt.Sprintf("%s: %v", t.Name, reason))
}

// Plan inspects both clusters, and changes neither.
func (m *Migration) Plan(ctx context.Context) (*Plan, error) {
	cluster, err := m.Describe(ctx)
	if err != nil {
		return nil, err
	}
	p := planner{Migration: m, topics: cluster.Topics, Plan: &Plan{
		Topics: []*PlannedTopic{}, Users: []string{}, Quotas: []string{}, Problems: []string{}, Warnings: []string{},
	}}
	if len(p.topics)+len(cluster.Retired) == 0 {
		p.addWarning("the source has no topics that this user may describe")
	}
	if p.exports, err = m.exportTopics(ctx, p.topics); err != nil {
		return nil, err
	}
	for _, step := range []func(context.Context) error{
		p.planTopics, p.planLimits, p.planGroups, p.planSettings, p.planAccess, p.planQuotas,
	} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	for _, name := range cluster.Retired {
		p.NotCopied = append(p.NotCopied, name+": it was deleted in the target after its cut-over; see `run --recopy`")
	}
	return p.Plan, p.planCutover(ctx, cluster)
}

func (p *planner) planTopics(ctx context.Context) error {
	targets, err := p.targetTopics(ctx)
	if err != nil {
		return err
	}
	if err := p.refuseNewReaders(ctx, p.exports, targets); err != nil {
		return err
	}
	offsets, sizes := p.Source.Offsets(ctx, p.topics), p.Source.topicBytes(ctx, p.topics)
	for _, t := range p.topics {
		export := p.exports[t.Name]
		planned := &PlannedTopic{
			Name: t.Name, Action: actionCopy, Partitions: len(t.Partitions), Bytes: sizes[t.Name],
			Compacted: export.Compacted, Settings: maps.Clone(export.effective),
		}
		p.Topics = append(p.Topics, planned)
		for _, dropped := range export.Dropped {
			p.NotCopied = append(p.NotCopied, t.Name+": "+dropped)
		}
		unreadable := p.planOffsets(planned, offsets)
		switch target, exists := targets[t.Name]; {
		case t.Err != nil:
			p.refuse(planned, sourceError("describe the topic", t.Err))
		case exists && (!target.Mirror || target.Backup != t.Origin):
			p.refuse(planned, "the target has another topic of this name; delete it, or add --exclude-topic "+t.Name)
		case exists && target.Phase != protocol.RestoreLoading:
			planned.Action = actionDone
		case export.Err != nil:
			p.refuse(planned, export.Err)
		case unreadable != nil:
			p.refuse(planned, unreadable)
		case exists:
			planned.Action = actionResume
		}
	}
	var running []int
	for i, planned := range p.Topics {
		if planned.Action == actionCopy || planned.Action == actionResume {
			running = append(running, i)
		}
	}
	denied := make([]error, len(p.topics))
	_ = task.All(running, verifyParallel, func(i int) error {
		denied[i] = p.Source.checkReadable(ctx, p.topics[i], offsets[TopicPartition{p.topics[i].Name, 0}].End)
		return nil
	})
	for i, err := range denied {
		if err != nil {
			p.refuse(p.Topics[i], err)
		}
	}
	return ctx.Err()
}

// planOffsets adds up a topic's offsets, and returns the error of a partition whose offsets are unknown.
func (p *planner) planOffsets(t *PlannedTopic, offsets map[TopicPartition]Offsets) error {
	for i := range int32(t.Partitions) {
		o := offsets[TopicPartition{t.Name, i}]
		if o.Err != nil {
			return fmt.Errorf("partition %d: %w", i, o.Err)
		}
		t.Offsets += o.End - o.Start
	}
	return nil
}

// planLimits has the target validate the new topics, and compares their settings with its limits.
func (p *planner) planLimits(ctx context.Context) error {
	var created []*PlannedTopic
	for _, t := range p.Topics {
		if t.Action == actionCopy {
			created = append(created, t)
		}
	}
	if err := p.checkCreate(ctx, created); err != nil {
		return err
	}
	limits, err := p.Target.BrokerLimits(ctx)
	if err != nil {
		return err
	}
	cluster, err := p.Target.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	replicated := false
	for _, t := range p.topics {
		replicated = replicated || t.Replicas > 1
		if n, _ := strconv.ParseInt(p.exports[t.Name].effective["max.message.bytes"], 10, 64); n > limits.BatchBytes {
			p.addWarning("%s: max.message.bytes is %d, but the target rejects batches above %d bytes; raise the "+
				"broker setting gateway.batch_bytes", t.Name, n, limits.BatchBytes)
		}
	}
	brokers := 0
	for _, n := range cluster.Nodes {
		if n.State == catalog.Active.String() { // up or down
			brokers++
		}
	}
	if replicated && catalog.ReplicasUnset(brokers) == 1 {
		p.addWarning("the source replicates its topics, but the target has fewer than 3 brokers, so new topics get " +
			"only one replica")
	}
	return nil
}

// checkCreate refuses the topics that the target would reject. The target reports only the first
// error, so the list is split until each error belongs to one topic or to their total.
func (p *planner) checkCreate(ctx context.Context, topics []*PlannedTopic) error {
	if len(topics) == 0 {
		return nil
	}
	req := new(client.CheckRestoreRequest)
	for _, t := range topics {
		req.Topics = append(req.Topics, p.exports[t.Name].Topic)
	}
	_, err := p.Target.CheckRestore(ctx, req)
	rejection, rejected := errors.AsType[*protocol.Error](err)
	switch {
	case !rejected || rejection.Retriable || errors.Is(err, protocol.CodeUpgradeNeeded):
		return err
	case len(topics) == 1:
		p.refuse(topics[0], rejection.Message)
		return nil
	}
	before := len(p.Problems)
	for _, half := range [][]*PlannedTopic{topics[:len(topics)/2], topics[len(topics)/2:]} {
		if err := p.checkCreate(ctx, half); err != nil {
			return err
		}
	}
	if len(p.Problems) == before {
		p.Problems = append(p.Problems, rejection.Message)
	}
	return nil
}

// topicBytes returns the size of each topic's largest replicas, or -1 if the user may not read it.
func (s *Source) topicBytes(ctx context.Context, topics []Topic) map[string]int64 {
	partitions := map[TopicPartition]int64{}
	for _, shard := range s.Client.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest()) {
		resp, ok := shard.Resp.(*kmsg.DescribeLogDirsResponse)
		if !ok || shard.Err != nil {
			continue
		}
		for _, directory := range resp.Dirs {
			for _, t := range directory.Topics {
				for _, p := range t.Partitions {
					name := TopicPartition{t.Topic, p.Partition}
					partitions[name] = max(partitions[name], p.Size)
				}
			}
		}
	}
	sizes := map[string]int64{}
	for _, t := range topics {
		for i := range t.Partitions {
			size, known := partitions[TopicPartition{t.Name, int32(i)}]
			if sizes[t.Name] += size; !known {
				sizes[t.Name] = -1
				break
			}
		}
	}
	return sizes
}
