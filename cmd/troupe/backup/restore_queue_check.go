package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/gateway/aclrule"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A restored topic joins a queue with the settings that the queue has in this cluster, or else with the backup's.

// checkQueues returns an error if a queue would deliver the restored records early, or show them to new readers.
func (r *restoration) checkQueues(restored []protocol.Rule) error {
	own := map[string]map[string]string{}
	for _, g := range r.target.Groups {
		own[g.Group] = g.Settings
	}
	after := aclrule.ToCatalog(slices.Concat(r.target.Rules, restored))
	for _, q := range r.queues() {
		saved, settings := r.savedSettings(q.Name), own[q.Name]
		if settings == nil {
			settings = saved
		}
		if catalog.DeliversSooner(saved, settings) {
			return errDeliversEarly(q.Name)
		}
		letters := id.Topic(settings[catalog.QueueDeadLetterTopic])
		for _, t := range q.Topics {
			if len(catalog.UnacceptedReaders(settings, after, id.Topic(t.Topic))) == 0 {
				continue
			}
			if err := r.checkLetterReaders(q.Name, id.Topic(t.Topic), letters, after); err != nil {
				return err
			}
			unchosen := catalog.Unaccepted(settings, id.Topic(t.Topic), catalog.UnchosenReaders(after, id.Topic(t.Topic), letters))
			switch held := r.level >= int64(catalog.SafeDefaults) && len(unchosen) > 0; {
			case held && r.AcceptNewReaders:
				r.acceptLetterReaders(q.Name, id.Topic(t.Topic), after)
			case held:
				r.Observer.Warn(fmt.Sprintf("the dead letters of queue %q will wait, because %q has readers that topic %q does not; "+
					"to accept them, list the topic in the queue's setting %s", q.Name, letters, t.Topic, catalog.QueueSharedTopics))
			}
		}
	}
	return nil
}

func errDeliversEarly(queue string) error {
	return fmt.Errorf("queue %q would deliver the restored records before they are due; give it the backup's %s and %s "+
		"with `troupe queue alter`, and run the restore again", queue, catalog.QueueSchedule, catalog.QueueDelay)
}

// recheckSchedule repeats a part of checkQueues, because a worker may have created the queue since.
func (r *restoration) recheckSchedule(ctx context.Context, queue string) error {
	saved := r.savedSettings(queue)
	if !catalog.Scheduled(saved) {
		return nil
	}
	described, err := r.client.DescribeQueue(ctx, queue)
	switch {
	case errors.Is(err, protocol.CodeUnknownQueue):
		return nil
	case err == nil && len(described.Defaults) > 0 && catalog.DeliversSooner(saved, described.Settings):
		return errDeliversEarly(queue)
	}
	return err
}

// checkLetterReaders returns an error if a topic's dead letters would have readers that neither they nor the topic had.
func (r *restoration) checkLetterReaders(queue string, topic, letters id.Topic, after []catalog.Rule) error {
	gained := catalog.GainedReaders(after, topic, after, letters)
	if former := r.savedSettings(queue)[catalog.QueueDeadLetterTopic]; former != "" {
		added := catalog.GainedReaders(r.savedRules(), id.Topic(former), after, letters)
		gained = slices.DeleteFunc(gained, func(principal string) bool { return !slices.Contains(added, principal) })
	}
	if len(gained) == 0 || r.AcceptNewReaders || r.ids[string(topic)] != 0 {
		return nil
	}
	return fmt.Errorf("queue %q would copy failed records of topic %q to %q, where the cluster's ACLs may let %s read them; "+
		"change the ACLs, or pass --accept-new-readers", queue, topic, letters, strings.Join(gained[:min(len(gained), 5)], ", "))
}

// acceptLetterReaders accepts the readers of a topic's dead letters in the queue's settings to restore, if the backup has any.
func (r *restoration) acceptLetterReaders(queue string, topic id.Topic, rules []catalog.Rule) {
	adjusted := *r.manifest
	adjusted.Groups = slices.Clone(adjusted.Groups)
	for i, g := range adjusted.Groups {
		if g.Name == queue && g.Settings != nil {
			adjusted.Groups[i].Settings = maps.Clone(g.Settings)
			adjusted.Groups[i].Settings[catalog.QueueSharedTopics] = catalog.AcceptingReaders(g.Settings, rules, topic)
		}
	}
	r.manifest = &adjusted
}
