package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/mirror"
	"troupe/partitions/id"
)

// groupsPerFetch limits the groups in one OffsetFetch request.
const groupsPerFetch = 1000

// ownGroups store the state of a migration.
var ownGroups = []string{mirror.ProgressGroup, mirror.CutoverGroup, mirror.OmissionsGroup}

// sourceGroup is a group of the source.
type sourceGroup struct {
	name  string
	kind  string // "classic", "consumer", "share" or "streams"; empty before Kafka 3.8
	state string // such as "Stable" or "Empty"; empty before Kafka 2.6
}

// active reports whether the group is known to have members.
func (g sourceGroup) active() bool {
	return !slices.Contains([]string{"", "empty", "dead"}, strings.ToLower(g.state))
}

// listGroups returns the groups that the user may list, sorted by name and without those that store
// the progress of a migration. With an error, it returns the groups of the brokers that responded.
func (s *Source) listGroups(ctx context.Context) (groups []sourceGroup, err error) {
	for _, shard := range s.Client.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			err = shard.Err
			continue
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		err = cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
		for _, g := range resp.Groups {
			if !slices.Contains(ownGroups, g.Group) {
				groups = append(groups, sourceGroup{g.Group, strings.ToLower(g.GroupType), g.GroupState})
			}
		}
	}
	slices.SortFunc(groups, func(a, b sourceGroup) int { return cmp.Compare(a.name, b.name) })
	groups = slices.CompactFunc(groups, func(a, b sourceGroup) bool { return a.name == b.name })
	return groups, sourceError("list groups", err)
}

// selectedGroups is listGroups without the excluded groups. It returns either the share groups or the others.
func (m *Migration) selectedGroups(ctx context.Context, share bool) ([]sourceGroup, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	groups, err := m.Source.listGroups(ctx)
	return slices.DeleteFunc(groups, func(g sourceGroup) bool {
		return (g.kind == "share") != share || slices.Contains(m.Selection.ExcludeGroups, g.name)
	}), err
}

func hiddenText(groups []string) string {
	return "the groups " + someNames(groups) + ": the source's user may not describe them"
}

// committed is a group's offset for a partition. It has no leader epoch: the target's epochs differ, and
// a Java consumer stalls at one that it cannot validate.
type committed struct {
	partition TopicPartition
	offset    id.Offset
	metadata  string
}

// groupOffsets returns the offsets of at most groupsPerFetch groups, in the selected topics. With an
// error, it returns those that it could read. If stable is set, an offset in an open transaction is an
// error. hidden names the groups that the user may list, but not describe.
func (s *Source) groupOffsets(ctx context.Context, groups []sourceGroup, selected func(topic string) bool,
	stable bool) (offsets map[string][]committed, hidden []string, err error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable = stable
	for _, g := range groups {
		rg := kmsg.NewOffsetFetchRequestGroup()
		rg.Group = g.name
		req.Groups = append(req.Groups, rg)
	}
	offsets = map[string][]committed{}
	for _, shard := range s.Client.RequestSharded(ctx, req) {
		if sent, ok := shard.Req.(*kmsg.OffsetFetchRequest); ok && errors.Is(shard.Err, kerr.GroupAuthorizationFailed) {
			for _, g := range sent.Groups {
				hidden = append(hidden, g.Group)
			}
			if len(sent.Groups) == 0 { // before Kafka 3.0, a request has one group
				hidden = append(hidden, sent.Group)
			}
			continue
		} else if shard.Err != nil {
			err = shard.Err
			continue
		}
		for _, g := range shard.Resp.(*kmsg.OffsetFetchResponse).Groups {
			list, groupErr := committedOffsets(g, selected)
			if groupErr == nil {
				offsets[g.Group] = list
			} else if errors.Is(groupErr, kerr.GroupAuthorizationFailed) {
				hidden = append(hidden, g.Group)
			} else if !errors.Is(groupErr, kerr.GroupIDNotFound) {
				err = fmt.Errorf("group %q: %w", g.Group, groupErr)
			}
		}
	}
	return offsets, hidden, sourceError("fetch group offsets", err)
}

// committedOffsets returns the offsets in a response, sorted by partition.
func committedOffsets(g kmsg.OffsetFetchResponseGroup, selected func(topic string) bool) (list []committed, _ error) {
	for _, t := range g.Topics {
		if !selected(t.Topic) {
			continue
		}
		for _, p := range t.Partitions {
			c := committed{partition: TopicPartition{t.Topic, p.Partition}, offset: id.Offset(p.Offset)}
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("%v: %w", c.partition, err)
			}
			if p.Metadata != nil {
				c.metadata = *p.Metadata
			}
			if c.offset >= 0 {
				list = append(list, c)
			}
		}
	}
	slices.SortFunc(list, func(a, b committed) int {
		return cmp.Or(cmp.Compare(a.partition.Topic, b.partition.Topic),
			cmp.Compare(a.partition.Partition, b.partition.Partition))
	})
	return list, kerr.ErrorForCode(g.ErrorCode)
}

func (m *Migration) checkGroupsExist(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	groups, err := m.Source.listGroups(ctx)
	for _, name := range names {
		if !slices.ContainsFunc(groups, func(g sourceGroup) bool { return g.name == name }) {
			return cmp.Or(err, fmt.Errorf("cannot reset group %q: it does not exist in the source", name))
		}
	}
	return nil
}
