package native

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/gateway/internal/handover"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Limits for each list of groups in a protocol.UndeleteAdvice.
const (
	maxAdvisedGroups  = 1000
	maxAdvisedOffsets = catalog.MaxPartitions
)

// advise replies with the consumers that can skip records. searchErr says why some may be missing. The
// change is made, so no error may cause a retry.
func (u *undeletion) advise(resp *protocol.UndeleteTopicResponse, searchErr error) {
	a, b := &protocol.UndeleteAdvice{Disconnected: u.reveal(u.consumers.Disconnected())}, u.session.broker
	resp.Consumers, resp.Advice = u.reveal(u.consumers.String()), a
	reply := func(err error) {
		if err = cmp.Or(searchErr, u.offsets.Err(), err); err != nil {
			a.Incomplete = err.Error()
		}
		u.call.reply(resp)
	}
	if resp.Topic == u.request.Topic {
		if u.reusesName() {
			a.Streams, a.Deleted = u.streams(a), u.deleted.At
		}
		a.Queues, a.Newer = u.resets(a, u.queues, u.offsets.Ends), u.newer
		u.offsets.FindMissed(b, resp.Topic, func(missed []string) {
			if searchErr != nil && u.reusesName() { // an unseen reader may commit for any of them
				missed = u.offsets.Groups()
			}
			a.Rewind = u.resets(a, append(missed, u.consumers.Groups()...), u.offsets.Commits)
			u.offsets.CommitEmpty(b, func() {
				u.offsets.FindStarts(b, func() {
					a.Uncommitted = u.resets(a, u.offsets.Uncommitted(), u.offsets.Ends)
					reply(nil)
				})
			})
		})
		return
	}
	a.Rewind = u.resets(a, u.consumers.Groups(), u.offsets.Commits)
	if t := b.Catalog().Topic(u.deleted.Topic.Name); t != nil && t.ID < resp.TopicID {
		reply(nil) // an older topic has the former name back, and its undeletion has advised the consumers
		return
	}
	former := new(handover.Consumers)
	former.Find(b, []handover.Name{{Name: id.Topic(u.request.Topic), Reused: true}}, func(err error) {
		names := slices.Concat(former.Groups(), u.offsets.Groups())
		a.FormerGroups, a.FormerReaders = u.listable(a, names), u.reveal(former.Readers())
		reply(err)
	})
}

// restartAdvice returns a clause for the refusal if a group has no commit. Once it has stopped, nothing
// may show that it read the topic.
func (u *undeletion) restartAdvice() string {
	if !slices.ContainsFunc(u.consumers.Groups(), func(group string) bool {
		return !u.offsets.HasCommit(group) && u.offsets.Streams[group].Use != protocol.StreamsChangelog
	}) {
		return ""
	}
	return fmt.Sprintf("; after the undeletion, a group with no commits and auto.offset.reset=latest needs "+
		"`troupe group reset GROUP --topic %s --to %s`",
		u.command.Name, time.UnixMilli(int64(u.deleted.At)).UTC().Format(time.RFC3339))
}

// reveal returns a description of consumers, unless the user may not list them.
func (u *undeletion) reveal(consumers string) string {
	if s := u.session; consumers != "" && !s.identity.MayCluster(s.broker.Catalog().Security, catalog.OperationDescribe) {
		return "(hidden: requires the describe permission on the cluster)"
	}
	return consumers
}

// listable returns the groups that the response can name, in order, and notes if there are others.
func (u *undeletion) listable(a *protocol.UndeleteAdvice, groups []string) []string {
	slices.Sort(groups)
	groups = slices.Compact(groups)
	all, security := len(groups), u.session.broker.Catalog().Security
	groups = slices.DeleteFunc(groups, func(name string) bool {
		return !u.session.identity.MayOrCluster(security, catalog.OperationDescribe, catalog.ResourceGroup, name)
	})
	if groups = groups[:min(len(groups), maxAdvisedGroups)]; len(groups) < all {
		a.Incomplete = fmt.Sprintf("there are groups that you may not list, or over %d", maxAdvisedGroups)
	}
	return groups
}

func (u *undeletion) resets(a *protocol.UndeleteAdvice, groups []string,
	offsets func(group string) []protocol.OffsetCommit) (resets []protocol.GroupReset) {
	topic, room := string(u.command.Name), maxAdvisedOffsets
	for _, group := range u.listable(a, groups) {
		r := protocol.GroupReset{Group: group}
		if list := offsets(group); len(list) <= room &&
			u.describes(catalog.ResourceGroup, group) && u.describes(catalog.ResourceTopic, topic) {
			for i := range list {
				list[i].Topic, list[i].TopicID = topic, u.command.Topic
			}
			r.Offsets, room = list, room-len(list)
		}
		resets = append(resets, r)
	}
	return resets
}

func (u *undeletion) describes(of catalog.ResourceType, name string) bool {
	return u.session.identity.May(u.session.broker.Catalog().Security, catalog.OperationDescribe, of, name)
}

func (u *undeletion) streams(a *protocol.UndeleteAdvice) (apps []protocol.StreamsApplication) {
	room, hidden := maxAdvisedOffsets, !u.describes(catalog.ResourceTopic, string(u.command.Name))
	for _, group := range u.listable(a, slices.Sorted(maps.Keys(u.offsets.Streams))) {
		app := u.offsets.Streams[group]
		if room -= len(app.Processed); room < 0 || hidden || !u.describes(catalog.ResourceGroup, group) {
			app.Processed = nil
		}
		apps = append(apps, app)
	}
	return apps
}
