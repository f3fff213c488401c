package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// maxTopicChanges limits the concurrent requests that create or change topics in the target.
const maxTopicChanges = 16

// mirrorTopic is a topic of the source that has a copy in the target.
type mirrorTopic struct {
	sourceID [16]byte
	targetID id.TopicID
	ctx      context.Context // of the partitions' goroutines
	stop     context.CancelFunc

	// runner.mu guards the rest.
	source     Topic
	partitions []*partition
	compacted  bool
	purged     bool // see isRepartitionTopic
	diverged   bool
	missing    bool     // the source no longer lists the topic
	cutover    *cutover // nil until the topic is cut over
}

// copying reports whether the topic's records are being copied.
func (t *mirrorTopic) copying() bool { return !t.diverged && !t.missing && t.cutover == nil }

// isRepartitionTopic reports whether a topic is a repartition topic of Kafka Streams. It has no
// retention, and the application deletes its records as soon as it has committed them. So a record that
// is deleted before it is copied is not a loss.
func isRepartitionTopic(t client.ExportedTopic) bool {
	settings := effectiveSettings(t)
	return strings.HasSuffix(t.Topic, "-repartition") && settings["retention.ms"] == "-1" &&
		settings["retention.bytes"] == "-1"
}

// targetTopics returns all topics of the target by name.
func (m *Migration) targetTopics(ctx context.Context) (map[string]client.ExportedTopic, error) {
	topics, _, err := m.exportTarget(ctx)
	return topics, err
}

// conflictError reports that a name in the target is taken by something other than the topic's copy.
type conflictError struct{ target client.ExportedTopic }

func (e *conflictError) Error() string {
	if e.target.Mirror && e.target.Phase == protocol.RestoreLoading {
		return fmt.Sprintf("the mirror in the target is a copy of another topic: the source's topic was recreated, or "+
			"--from names another cluster; to replace the mirror, run `troupe migrate run --recopy %s`", e.target.Topic)
	}
	return "the target has another topic of this name; delete that one, or leave the topic out with --exclude-topic"
}

// conflict returns a *conflictError unless target is the copy of t.
func conflict(t Topic, target client.ExportedTopic) error {
	if target.Mirror && target.Backup == t.Origin {
		return nil
	}
	return &conflictError{target}
}

// isRefusal reports whether a topic cannot be mirrored until the operator changes something.
func isRefusal(err error) bool {
	return errors.As(err, new(*conflictError)) || errors.As(err, new(*newReadersError)) || isPermanent(err)
}

// requestRefresh makes the run read the metadata of both clusters soon.
func (r *runner) requestRefresh() {
	select {
	case r.refresh <- struct{}{}:
	default:
	}
}

func (r *runner) keepFollowingTopics() {
	ticker := time.NewTicker(r.interval)
	defer ticker.Stop()
	for task.Sleep(r.ctx, r.interval/10) == nil {
		select {
		case <-ticker.C:
		case <-r.refresh:
		case <-r.ctx.Done():
			return
		}
		if err := r.followTopics(r.ctx); err != nil && r.ctx.Err() == nil {
			r.warnings.retrying("follow topics", err)
		}
	}
}

// followTopics creates and grows the mirrors, and starts and stops their partitions.
func (r *runner) followTopics(ctx context.Context) error {
	describing, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	cluster, err := r.Source.Describe(describing, r.Selection)
	if err != nil {
		return err
	}
	r.updateLeaders(cluster.Topics)
	targets, retired, err := r.exportTarget(ctx)
	if err != nil {
		return err
	}
	r.dropRetired(cluster, retired)
	waiting := r.prepareMirrors(ctx, cluster.Topics, targets)
	if err := ctx.Err(); err != nil {
		return err
	}
	ready := slices.DeleteFunc(slices.Clone(cluster.Topics), func(t Topic) bool { return waiting[t.Name] != nil })
	var stored map[string]map[int32]mirror.Progress
	var cutovers map[string]*cutover
	if slices.ContainsFunc(ready, func(t Topic) bool { return r.changed(t, targets[t.Name]) }) {
		if stored, err = mirror.Read(ctx, r.Target); err != nil {
			return err
		}
		if cutovers, err = r.readCutovers(ctx); err != nil {
			return err
		}
	}
	for name, reason := range waiting {
		if isRefusal(reason) {
			r.warnings.once("topic %s is not copied: %v", name, reason)
		} else {
			r.warnings.retrying("create mirrors", fmt.Errorf("topic %s: %w", name, reason))
		}
	}
	r.progressMu.Lock() // until the replaced mirrors are retired, and can store no more progress
	defer r.progressMu.Unlock()
	err = r.markReplaced(ctx, waiting) // first, because the run ends once it has no topic left
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range ready {
		r.adoptLocked(t, targets[t.Name], stored[t.Name], cutovers[t.Name])
	}
	r.waiting = waiting
	r.retireLocked(cluster.Topics)
	return err
}

// updateLeaders ends the streams whose leader has changed.
func (r *runner) updateLeaders(topics []Topic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, source := range topics {
		t := r.topics[source.Name]
		if t == nil || source.Err != nil || source.Origin != t.source.Origin {
			continue
		}
		for i, p := range t.partitions[:min(len(t.partitions), len(source.Partitions))] {
			if p.leader = source.Partitions[i]; p.stream != nil && p.stream.leader != p.leader {
				p.stream.fail(errLeaderChanged)
			}
		}
	}
}

// prepareMirrors creates the missing topics and partitions, and enters them in targets. It returns the
// reason for each topic that cannot be copied now.
func (r *runner) prepareMirrors(ctx context.Context, topics []Topic,
	targets map[string]client.ExportedTopic) map[string]error {
	waiting := map[string]error{}
	var create, change []Topic
	for _, t := range topics {
		switch target, exists := targets[t.Name]; {
		case t.Err != nil:
			waiting[t.Name] = sourceError("describe the topic", t.Err)
		case !exists:
			create, change = append(create, t), append(change, t)
		case conflict(t, target) != nil:
			waiting[t.Name] = conflict(t, target)
		case target.Phase == protocol.RestoreLoading && int(target.Partitions) < len(t.Partitions):
			change = append(change, t)
		}
	}
	exports, exportErr := r.exportTopics(ctx, create)
	if exportErr == nil {
		exportErr = r.refuseNewReaders(ctx, exports, targets)
	}
	var mu sync.Mutex
	_ = task.All(change, maxTopicChanges, func(t Topic) (err error) { // the errors are in waiting
		mu.Lock()
		target, exists := targets[t.Name]
		mu.Unlock()
		if exists {
			target.Partitions, err = r.Target.AddPartitions(ctx, t.Name, int32(len(t.Partitions)))
		} else if err = exportErr; err == nil {
			target, err = r.createMirror(ctx, exports[t.Name])
		}
		mu.Lock()
		defer mu.Unlock()
		if targets[t.Name] = target; err != nil {
			waiting[t.Name] = err
		}
		return nil
	})
	return waiting
}

func (r *runner) createMirror(ctx context.Context, export topicExport) (client.ExportedTopic, error) {
	t := export.Topic
	if export.Err != nil {
		return t, export.Err
	}
	r.warnDropped(export)
	created, err := r.Target.RestoreTopic(ctx, t)
	if err == nil {
		t.TopicID, t.Phase = created.TopicID, created.Phase
	}
	return t, err
}

func (r *runner) warnDropped(export topicExport) {
	for _, dropped := range export.Dropped {
		r.warnings.once("topic %s: %s", export.Topic.Topic, dropped)
	}
}

// changed reports whether adoptLocked needs the stored progress or cut-over of a topic.
func (r *runner) changed(source Topic, target client.ExportedTopic) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.topics[source.Name]
	return t == nil || t.targetID != target.TopicID || t.missing || len(t.partitions) < len(source.Partitions) ||
		t.cutover == nil && target.Phase != protocol.RestoreLoading
}

// adoptLocked brings the state of a topic up to date, and starts its new partitions.
func (r *runner) adoptLocked(source Topic, target client.ExportedTopic, stored map[int32]mirror.Progress, cut *cutover) {
	t := r.topics[source.Name]
	if t == nil || t.targetID != target.TopicID || t.missing {
		if t != nil {
			t.stop()
		}
		t = &mirrorTopic{sourceID: source.ID, targetID: target.TopicID}
		t.ctx, t.stop = context.WithCancel(r.ctx)
		r.topics[source.Name] = t
	}
	t.source, t.purged = source, isRepartitionTopic(target)
	t.compacted = strings.Contains(effectiveSettings(target)[catalog.CleanupPolicy], "compact")
	if t.cutover == nil && target.Phase != protocol.RestoreLoading {
		if t.cutover = cut; cut == nil { // the commits have expired since the topic was confirmed
			t.cutover = new(cutover)
		}
		t.stop()
	}
	added := len(t.partitions)
	for i := added; i < len(source.Partitions); i++ {
		p := &partition{r: r, topic: t, name: TopicPartition{source.Name, int32(i)}, epoch: -1, leader: source.Partitions[i]}
		if p.progress, p.tracked = stored[int32(i)]; p.progress.Diverged && t.cutover == nil {
			t.diverged = true
			r.warnings.once("%v: %s", p.name, p.progress.Error)
		} else {
			p.progress.Error = ""
		}
		t.partitions = append(t.partitions, p)
	}
	for _, p := range t.partitions[added:] {
		if t.copying() {
			r.running.Go(func() { p.run(t.ctx) })
		}
	}
}

// retireLocked stops the topics that the source has deleted or recreated. Their mirrors stay.
func (r *runner) retireLocked(listed []Topic) {
	exists := make(map[string]bool, len(listed))
	for _, t := range listed {
		exists[t.Name] = true
	}
	for name, t := range r.topics {
		if errors.As(r.waiting[name], new(*conflictError)) {
			t.stop()
			delete(r.topics, name)
		} else if !exists[name] && !t.missing {
			t.stop()
			if t.missing = true; t.cutover == nil {
				r.warnings.once("topic %s was deleted in the source, or may no longer be described; its mirror stays", name)
			}
		}
	}
}

// deleteMirrors deletes mirrors that are not cut over. It checks all of them first.
func (m *Migration) deleteMirrors(ctx context.Context, cluster *Cluster, names []string) error {
	if len(names) == 0 {
		return nil
	}
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return err
	}
	cutovers, err := m.readCutovers(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		switch target, exists := targets[name]; {
		case !exists && slices.Contains(cluster.Retired, name):
			if err := m.checkRevivable(ctx, name); err != nil {
				return err
			}
		case exists && !target.Mirror:
			return fmt.Errorf("cannot recopy topic %q: the target's topic is not a mirror", name)
		case !slices.ContainsFunc(cluster.Topics, func(t Topic) bool { return t.Name == name }):
			return fmt.Errorf("cannot recopy topic %q: it does not exist in the source, or is not selected", name)
		case exists && target.Phase != protocol.RestoreLoading:
			return fmt.Errorf("cannot recopy topic %q: it is cut over, and may have records that the source lacks", name)
		case cutovers[name] != nil && cutovers[name].fenced: // deleting the topic would lose track of the fence
			return fmt.Errorf("cannot recopy topic %[1]q while it is fenced; run `troupe migrate cutover --abort "+
				"--topic %[1]s` first", name)
		}
	}
	if err := m.checkDeletable(ctx, names); err != nil {
		return err
	}
	for _, name := range names {
		if err := m.Target.DeleteTopic(ctx, name); err != nil && !errors.Is(err, protocol.CodeUnknownTopic) {
			return err
		}
	}
	return nil
}

// checkDeletable fails if the target would refuse to delete one of the mirrors, and lists what to change.
func (m *Migration) checkDeletable(ctx context.Context, names []string) error {
	target, err := m.Target.ExportMetadata(ctx, false)
	if err != nil {
		return err
	}
	mirrors := slices.DeleteFunc(target.Topics, func(t client.ExportedTopic) bool {
		return !slices.Contains(names, t.Topic)
	})
	var steps []string
	for _, t := range mirrors {
		if t.Settings[catalog.DeletionProtection] == "true" {
			steps = append(steps, fmt.Sprintf("`troupe topic alter %s --set %s=false`", t.Topic, catalog.DeletionProtection))
		}
	}
	if len(mirrors) > 0 && target.Settings[catalog.DeleteTopicEnable] == "false" {
		steps = append(steps, "`troupe cluster settings --set "+catalog.DeleteTopicEnable+"=true` (set it back afterwards)")
	}
	if len(steps) == 0 {
		return nil
	}
	return fmt.Errorf("nothing was changed, because --recopy must delete mirrors that the target protects; stop any "+
		"other `migrate run`, run %s against the target, and repeat this command", strings.Join(steps, " and "))
}
