package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// RestoreOptions configure Restore.
type RestoreOptions struct {
	Selection
	// AllAccess restores all users and ACLs, even where a restore would leave them out.
	AllAccess bool
	// Authenticated reports whether the client has logged in. The first user locks out other clients.
	Authenticated bool
	Replicas      int   // replaces the topics' replication factor, unless it is 0
	Rate          int64 // max bytes per second; 0 is no limit
	DryRun        bool  // only verify the backup and check that the cluster can take it
	Observer      Observer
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
}

// restoration is a restore in progress.
type restoration struct {
	RestoreOptions
	client   *client.Client
	dir      *Directory
	manifest *Manifest
	throttle throttle
	tails    tailEstimator
	target   *protocol.ExportMetadataResponse // the cluster before the restore
	level    int64                            // the cluster's feature level
	topics   []Topic                          // those to create or resume
	ids      map[string]client.TopicID        // of these topics in the cluster
}

// Restore copies a backup into a cluster: first users and ACLs, then settings, records, group
// offsets and queues. Only then do the topics serve clients. Their retention is suspended until
// Confirm. A restore that fails or is interrupted can be run again.
func (d *Directory) Restore(ctx context.Context, c *client.Client, m *Manifest, o RestoreOptions) (*Restored, error) {
	r := &restoration{RestoreOptions: o, client: c, dir: d, manifest: m, throttle: throttle{rate: o.Rate}}
	done, err := r.plan(ctx)
	if err != nil || len(done.Topics) == 0 && len(done.Finished) > 0 && !o.AllAccess {
		return done, err // repeating a finished restore must not bring back deleted users
	}
	users, acls, groups, queues := r.users(), r.acls(), r.groups(), r.queues()
	done.Users, done.ACLs, done.Groups, done.Queues = len(users), len(acls), CountGroups(groups, queues), CountQueues(queues)
	if len(users) > 0 && len(r.target.Users) == 0 && !o.Authenticated {
		return nil, errors.New("--secret-file is required, because restoring the backup's users turns on " +
			"authentication (if the broker generated its own secret, the file is DATA_DIR/secret)")
	}
	if err := r.checkRestorable(ctx); err != nil || o.DryRun {
		return done, err
	}
	groups = r.groups() // the verification can have raised the partitions' LogEnd
	if err := r.restoreAccess(ctx, users, acls); err != nil {
		return nil, err
	}
	if err := r.restoreSettings(ctx); err != nil {
		return nil, err
	}
	if err := r.createTopics(ctx); err != nil {
		return nil, err
	}
	if err := r.loadRecords(ctx); err != nil {
		return nil, err
	}
	if err := forEach(ctx, groups, r.restoreGroup); err != nil {
		return nil, err
	}
	if err := r.restoreQueues(ctx, queues); err != nil {
		return nil, err
	}
	return done, forEach(ctx, r.topics, func(ctx context.Context, t Topic) error {
		return c.AdvanceRestore(ctx, t.Name, r.ids[t.Name], protocol.RestoreLoaded)
	})
}

// plan chooses the topics, and fails if the cluster has another topic with one of their names.
func (r *restoration) plan(ctx context.Context) (*Restored, error) {
	chosen, err := choose(r.Selection, r.manifest.Topics, func(t Topic) string { return t.Name }, "the backup")
	if err != nil {
		return nil, err
	}
	if r.target, err = r.client.ExportMetadata(ctx, false); err != nil {
		return nil, err
	}
	if s := r.manifest.Selection.String(); s != "" {
		r.Observer.Warn(fmt.Sprintf("backup %d is partial: it was taken with %s", r.manifest.Number, s))
	}
	for _, o := range omissionsOf(chosen) {
		r.Observer.Warn(fmt.Sprintf("backup %d is incomplete: %v", r.manifest.Number, o))
	}
	existing := map[string]protocol.ExportedTopic{}
	for _, t := range r.target.Topics {
		existing[t.Topic] = t
	}
	done := &Restored{Topics: []string{}, Finished: []string{}}
	var conflicts []string
	for _, t := range chosen {
		switch there, exists := existing[t.Name]; {
		case exists && there.Backup != r.manifest.ID && there.Phase == protocol.RestoreLoading:
			return nil, fmt.Errorf("topic %s is partly restored from another backup; select that backup with "+
				"--number to finish the restore, or delete the topic", t.Name)
		case exists && there.Backup != r.manifest.ID:
			conflicts = append(conflicts, t.Name)
		case exists && there.Phase != protocol.RestoreLoading:
			done.Finished = append(done.Finished, t.Name)
		default:
			done.Topics, r.topics = append(done.Topics, t.Name), append(r.topics, t)
		}
	}
	if len(conflicts) > 0 {
		return nil, fmt.Errorf("nothing was restored, because these topics exist in the cluster: %s; "+
			"delete them, or skip them with --exclude-topic", strings.Join(conflicts, ", "))
	}
	r.tails = newTailEstimator(r.manifest, r.topics)
	return done, nil
}

// restoreSettings applies the cluster-wide settings that the cluster does not have. It leaves a
// cluster with other topics alone, because a default retention could delete their records.
func (r *restoration) restoreSettings(ctx context.Context) error {
	settings := r.portable(r.manifest.Settings)
	maps.DeleteFunc(settings, func(name, _ string) bool { _, set := r.target.Settings[name]; return set })
	if len(settings) == 0 || len(r.Topics) > 0 {
		return nil
	}
	if r.hasOtherTopics() {
		r.Observer.Warn("these cluster settings are not restored, because they would also affect existing topics: " +
			strings.Join(slices.Sorted(maps.Keys(settings)), ", "))
		return nil
	}
	_, err := r.client.ClusterSettings(ctx, settings, nil)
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
	r.ids = map[string]client.TopicID{}
	for _, t := range r.topics {
		settings := r.portable(t.Settings)
		if r.Replicas != 0 {
			settings["replicas"] = strconv.Itoa(r.Replicas)
		}
		created, err := r.client.RestoreTopic(ctx, protocol.ExportedTopic{
			Topic: t.Name, Partitions: int32(len(t.Partitions)), Settings: settings, Inherited: r.portable(t.Inherited),
			Level: t.Level, InheritsRetention: t.InheritsRetention, LegacyPolicy: t.LegacyPolicy, Backup: r.manifest.ID,
		})
		if errors.Is(err, protocol.CodeTooFewBrokers) {
			return fmt.Errorf("%w; to restore with a lower replication factor, use --replicas", err)
		} else if err != nil {
			return err
		}
		r.ids[t.Name] = created.TopicID
	}
	return nil
}

// Confirm resumes retention for the named restored topics, or for all if none are named. It returns
// the names of those whose retention was suspended.
func Confirm(ctx context.Context, c *client.Client, topics []string) ([]string, error) {
	exported, err := c.ExportMetadata(ctx, false)
	if err != nil {
		return nil, err
	}
	name := func(t protocol.ExportedTopic) string { return t.Topic }
	chosen, err := choose(Selection{Topics: topics}, exported.Topics, name, "the cluster")
	if err != nil {
		return nil, err
	}
	for _, t := range chosen {
		if t.Phase == protocol.RestoreLoading {
			return nil, fmt.Errorf("the restore of topic %s is unfinished; run `troupe restore` again first", t.Topic)
		}
	}
	confirmed := []string{}
	for _, t := range chosen {
		if t.Phase == protocol.RestoreLoaded {
			if err := c.AdvanceRestore(ctx, t.Topic, t.TopicID, protocol.RestoreConfirmed); err != nil {
				return confirmed, err
			}
			confirmed = append(confirmed, t.Topic)
		}
	}
	return confirmed, nil
}
