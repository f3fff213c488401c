package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
)

// RestoreOptions configure Restore.
type RestoreOptions struct {
	Selection
	// As is a new name for the topic, if Selection chooses exactly one. Queues are not restored for it,
	// nor are the offsets of groups that have members.
	As string
	// AllAccess restores all users, ACLs and quotas, even where a restore would leave them out.
	AllAccess bool
	// AcceptNewReaders restores a topic even if the cluster's ACLs give it readers that it did not have.
	AcceptNewReaders bool
	// NoSchemas leaves out the schema registry, and SchemasOnly everything else.
	NoSchemas, SchemasOnly bool
	// NoQuotas leaves out the client quotas.
	NoQuotas bool
	// NoTiering restores tiered topics as ordinary ones, with all their records on the brokers' disks.
	NoTiering bool
	// Authenticated reports whether the client has logged in. The first user locks out other clients.
	Authenticated bool
	Operator      bool     // the client has the cluster secret, which the oidc settings and the bucket need
	Replicas      int      // replaces the topics' replication factor, unless it is 0
	Rate          int64    // max bytes per second; 0 is no limit
	DryRun        bool     // only verify the backup and check that the cluster can take it
	Observer      Observer // may be nil
}

// Restored is what a restore has applied, or would apply in a dry run.
type Restored struct {
	Topics []string `json:"topics"`
	// Finished are the topics that an earlier run has restored from the same backup.
	Finished []string `json:"already_restored"`
	Users    int      `json:"users"`
	ACLs     int      `json:"acls"`
	Groups   int      `json:"groups"`
	Queues   int      `json:"queues,omitempty"`
	Quotas   int      `json:"quotas,omitempty"` // entities that got quotas
	// SchemaVersions counts the versions of subjects that the cluster lacked.
	SchemaVersions int `json:"schema_versions,omitempty"`
}

// restoration is a restore in progress.
type restoration struct {
	RestoreOptions
	client   *client.Client
	dir      *Directory
	manifest *Manifest
	throttle task.Throttle
	tails    tailEstimator
	// originalName is the topic's name in the backup, if the restore renames it.
	originalName string

	target *protocol.ExportMetadataResponse // the cluster before the restore
	level  int64                            // its feature level
	limits batch.Limits                     // its limits for a batch

	topics   []Topic                   // those to create or resume
	finished []Topic                   // those that an earlier run has restored
	ids      map[string]client.TopicID // of the topics in the cluster, once they exist
	settings map[string]string         // the cluster settings to restore
	revoked  []protocol.Revocation     // the revocations to restore
	quotas   []protocol.QuotaChange    // the client quotas to restore
	schemas  *schemaRestore            // nil if none are restored
}

// Restore copies a backup into a cluster: first users and ACLs, then schemas, settings, records,
// group offsets, queues and quotas. Only then do the topics serve clients. Their retention is
// suspended until Confirm. A restore that fails or is interrupted can be run again.
func (d *Directory) Restore(ctx context.Context, c *client.Client, m *Manifest, o RestoreOptions) (*Restored, error) {
	done, err := d.restore(ctx, c, m, o)
	return done, d.explainPruned(ctx, m, err)
}

func (d *Directory) restore(ctx context.Context, c *client.Client, m *Manifest, o RestoreOptions) (*Restored, error) {
	o.Observer = orSilent(o.Observer)
	r := &restoration{RestoreOptions: o, client: c, dir: d, manifest: m, throttle: task.Throttle{Rate: o.Rate}}
	if err := r.readLevel(ctx); err != nil {
		return nil, err
	}
	if o.SchemasOnly {
		return r.restoreOnlySchemas(ctx)
	}
	done, err := r.plan(ctx)
	if err == nil && o.DryRun && len(r.finished) > 0 {
		err = d.Verify(ctx, r.finished, o.Observer)
	}
	if err != nil || len(done.Topics) == 0 && len(done.Finished) > 0 && !o.AllAccess {
		return done, err // repeating a finished restore must not bring back deleted users
	}
	if err := r.planSchemas(ctx); err != nil {
		return nil, fmt.Errorf("nothing was restored: %w", err)
	}
	users, acls := r.users(), r.acls()
	r.revoked, r.settings, r.quotas = r.revocations(), r.clusterSettings(), r.missingQuotas()
	if err := cmp.Or(r.checkNewReaders(users, acls), r.spareDeletedTopics(ctx)); err != nil {
		return nil, fmt.Errorf("nothing was restored: %w", err)
	}
	if len(users) > 0 && len(r.target.Users) == 0 && !o.Authenticated {
		return nil, errors.New("--secret-file is required, because restoring the backup's users turns on " +
			"authentication (if the broker generated its own secret, the file is DATA_DIR/secret)")
	}
	if err := r.check(ctx, users, acls); err != nil {
		return done, err
	}
	if r.schemas != nil {
		acls, done.SchemaVersions = r.acls(), len(r.schemas.missing.Versions) // the check can add subjects
	}
	groups, queues := r.groups(), r.queues() // the check can raise a partition's LogEnd, or skip a group
	done.Users, done.ACLs, done.Quotas = len(users), len(acls), len(r.quotas)
	done.Groups, done.Queues = CountGroups(groups, queues), CountQueues(queues)
	if o.DryRun {
		return done, nil
	}
	if err := r.restoreAccess(ctx, users, acls); err != nil {
		return nil, err
	}
	// A worker that found a topic before its queue has settings would create the queue with the defaults.
	groupSettings := func(ctx context.Context) error { return task.Each(ctx, groups, workers, r.restoreGroupSettings) }
	for _, step := range []func(context.Context) error{r.restoreSchemas, r.restoreSettings, groupSettings, r.createTopics, r.loadRecords} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	if err := task.Each(ctx, groups, workers, r.restoreGroup); err != nil {
		return nil, err
	}
	if err := r.restoreQueues(ctx, queues); err != nil {
		return nil, err
	}
	if err := r.restoreQuotas(ctx); err != nil {
		return nil, err
	}
	return done, task.Each(ctx, r.topics, workers, func(ctx context.Context, t Topic) error {
		return c.AdvanceRestore(ctx, t.Name, r.ids[t.Name], protocol.RestoreLoaded)
	})
}

// plan chooses the topics, and fails if the cluster has another topic with one of their names.
func (r *restoration) plan(ctx context.Context) (*Restored, error) {
	name := func(t Topic) string { return t.Name }
	chosen, err := choose(r.Selection, r.manifest.Topics, name, "the backup", r.Observer)
	if err != nil {
		return nil, err
	}
	r.tails, r.ids = newTailEstimator(r.manifest, chosen), map[string]client.TopicID{}
	if r.target, err = r.client.ExportMetadata(ctx, false); err != nil {
		return nil, err
	}
	if s := r.manifest.Selection.String(); s != "" {
		r.Observer.Warn(fmt.Sprintf("backup %d is partial: it was taken with %s", r.manifest.Number, s))
	}
	for _, o := range omissionsOf(chosen) {
		r.Observer.Warn(fmt.Sprintf("backup %d is incomplete: %v", r.manifest.Number, o))
	}
	if r.As != "" {
		if err := r.rename(chosen); err != nil {
			return nil, err
		}
	}
	existing := map[string]protocol.ExportedTopic{}
	for _, t := range r.target.Topics {
		existing[t.Topic] = t
	}
	done := &Restored{Topics: []string{}, Finished: []string{}}
	var conflicts []string
	for _, t := range chosen {
		switch current, exists := existing[t.Name]; {
		case exists && current.Backup != r.manifest.ID && current.Phase == protocol.RestoreLoading && !current.Mirror:
			return nil, fmt.Errorf("topic %s is partly restored from another backup; select that backup with "+
				"--number to finish the restore, or delete the topic", t.Name)
		case exists && current.Backup != r.manifest.ID:
			conflicts = append(conflicts, t.Name)
		case exists && current.Phase != protocol.RestoreLoading:
			done.Finished, r.finished = append(done.Finished, t.Name), append(r.finished, t)
		default:
			done.Topics, r.topics = append(done.Topics, t.Name), append(r.topics, t)
			r.ids[t.Name] = current.TopicID
		}
	}
	if len(conflicts) > 0 {
		return nil, fmt.Errorf("nothing was restored, because these topics exist in the cluster: %s; "+
			"delete them, skip them with --exclude-topic, or restore one under another name with --topic and --as",
			strings.Join(conflicts, ", "))
	}
	return done, nil
}

// clusterSettings returns the cluster-wide settings that the cluster does not have. It leaves a
// cluster with other topics alone, because a default retention could delete their records.
func (r *restoration) clusterSettings() map[string]string {
	settings := r.portable(catalog.SettingsOfCopy(r.manifest.Settings, r.manifest.DefaultSettings, r.target.DefaultSettings))
	maps.DeleteFunc(settings, func(name, _ string) bool { _, set := r.target.Settings[name]; return set })
	if len(settings) == 0 || len(r.Topics) > 0 {
		return nil
	}
	if r.hasOtherTopics() {
		r.Observer.Warn("these cluster settings are not restored, because they would also affect existing topics: " +
			strings.Join(slices.Sorted(maps.Keys(settings)), ", "))
		return nil
	}
	r.filterOIDC(settings)
	r.filterBucket(settings)
	return settings
}

// spareDeletedTopics keeps the period of a cluster that has deleted topics. The backup's could erase
// them, and they may be newer than the backup.
func (r *restoration) spareDeletedTopics(ctx context.Context) error {
	if r.settings[catalog.DeletedTopicRetention] == "" || r.target.DefaultSettings == nil {
		return nil
	}
	deleted, err := r.client.ListDeletedTopics(ctx, "")
	if err == nil && len(deleted.Topics) > 0 {
		delete(r.settings, catalog.DeletedTopicRetention)
		r.Observer.Warn(catalog.DeletedTopicRetention + " is not restored, because the cluster has deleted topics")
	}
	return err
}

func (r *restoration) restoreSettings(ctx context.Context) error {
	if len(r.settings) == 0 {
		return nil
	}
	err := r.client.RestoreClusterSettings(ctx, r.settings)
	if err != nil && r.settings[bucketSetting] != "" {
		return fmt.Errorf("%w; if the backup's bucket for tiered storage is lost, set %s to another one first, or "+
			"add --no-tiering", err, bucketSetting)
	}
	return err
}

// portable returns settings without those that depend on the brokers of the original cluster.
func (r *restoration) portable(settings map[string]string) map[string]string {
	kept := map[string]string{}
	for name, value := range settings {
		sized := name == "min.insync.replicas" || name == "default.replication.factor"
		if !strings.HasSuffix(name, ".throttled.replicas") && (r.Replicas == 0 || !sized) {
			kept[name] = value
		}
	}
	return kept
}

// createTopics creates all topics before any records are loaded, so that a client cannot take one
// of their names in the meantime.
func (r *restoration) createTopics(ctx context.Context) error {
	for _, t := range pointers(r.topics) {
		if r.ids[t.Name] != 0 {
			continue
		}
		created, err := r.client.RestoreTopic(ctx, r.exported(t))
		if err != nil {
			return explainReplicas(err)
		}
		r.ids[t.Name] = created.TopicID
	}
	return nil
}

// exported returns a topic as it is created in the cluster.
func (r *restoration) exported(t *Topic) protocol.ExportedTopic {
	settings := r.portable(t.Settings)
	if r.Replicas != 0 {
		settings["replicas"] = strconv.Itoa(r.Replicas)
	}
	if r.NoTiering {
		delete(settings, tieringSetting)
	}
	return protocol.ExportedTopic{
		Topic: t.Name, Partitions: int32(len(t.Partitions)), Settings: settings, Inherited: r.portable(t.Inherited),
		Level: t.Level, InheritsRetention: t.InheritsRetention, LegacyPolicy: t.LegacyPolicy, Backup: r.manifest.ID,
	}
}

func explainReplicas(err error) error {
	if errors.Is(err, protocol.CodeTooFewBrokers) {
		return fmt.Errorf("%w; to restore with a lower replication factor, use --replicas", err)
	}
	return err
}

// Confirm resumes retention for the named restored topics, or for all if none are named. It returns
// the names of those whose retention was suspended.
func Confirm(ctx context.Context, c *client.Client, topics []string) ([]string, error) {
	waiting, err := Unconfirmed(ctx, c, topics)
	if err != nil {
		return nil, err
	}
	confirmed := []string{}
	for _, t := range waiting {
		if err := c.AdvanceRestore(ctx, t.Topic, t.TopicID, protocol.RestoreConfirmed); err != nil {
			return confirmed, err
		}
		confirmed = append(confirmed, t.Topic)
	}
	return confirmed, nil
}

// Unconfirmed returns the topics that Confirm would change.
func Unconfirmed(ctx context.Context, c *client.Client, topics []string) ([]protocol.ExportedTopic, error) {
	exported, err := c.ExportMetadata(ctx, false)
	if err != nil {
		return nil, err
	}
	name := func(t protocol.ExportedTopic) string { return t.Topic }
	chosen, err := choose(Selection{Topics: topics}, exported.Topics, name, "the cluster", silent{})
	if err != nil {
		return nil, err
	}
	for _, t := range chosen {
		switch {
		case t.Phase != protocol.RestoreLoading:
		case !t.Mirror:
			return nil, fmt.Errorf("the restore of topic %s is unfinished; run `troupe restore` again first", t.Topic)
		case len(topics) > 0: // otherwise skip it: topics are cut over one after another
			return nil, fmt.Errorf("topic %s is still a mirror; run `troupe migrate cutover` first", t.Topic)
		}
	}
	return slices.DeleteFunc(chosen, func(t protocol.ExportedTopic) bool { return t.Phase != protocol.RestoreLoaded }), nil
}
