package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/id"
)

// shareGroups copies the positions of Kafka's share groups, whose workers would otherwise start again at the
// earliest record. A group is a loss if it is known to have unfinished records in a selected topic, because
// Kafka does not tell which ones they are. A queue of Troupe that carryQueues cannot copy is one in any case.
func (m *Migration) shareGroups() carrier {
	return carrier{"share groups", slowIntervals, func(ctx context.Context, dryRun bool) (o mirror.Omissions, err error) {
		l, err := m.link(ctx)
		if err != nil || l.client != nil {
			return o, err
		}
		groups, listErr := m.selectedGroups(ctx, true)
		if len(groups) == 0 {
			return o, listErr
		}
		mirrors, err := m.liveMirrors(ctx)
		if err != nil {
			return o, err
		}
		for _, g := range groups {
			state, groupErr := m.shareGroupState(ctx, g.name)
			switch {
			case errors.Is(groupErr, kerr.GroupAuthorizationFailed):
				o.Notes, groupErr = append(o.Notes, hiddenText([]string{g.name})), nil
			case groupErr != nil, len(state.starts) == 0:
			case l.failure != nil:
				mirror.Addf(&o.Losses, "queue %q is not copied (--exclude-group leaves it out): %v", g.name, l.failure)
			default:
				if state.lags {
					mirror.Addf(&o.Losses, "share group %q has unfinished records, and would repeat finished ones; drain it, or "+
						"pass --exclude-group", g.name)
				}
				mirror.Addf(&o.Notes, "the settings of share group %q, and its delivery state above its start offsets", g.name)
				groupErr = m.copyShareGroup(ctx, g.name, state.positions(mirrors), dryRun)
			}
			if isPermanent(groupErr) {
				o.Losses = append(o.Losses, uncopiedGroupText(g.name, groupErr))
			} else if groupErr != nil {
				err = cmp.Or(err, fmt.Errorf("share group %q (--exclude-group leaves it out): %w", g.name, groupErr))
			}
		}
		return o, cmp.Or(listErr, err)
	}}
}

func (m *Migration) copyShareGroup(ctx context.Context, name string, wanted []protocol.QueuePartition, dryRun bool) error {
	if len(wanted) == 0 {
		return nil
	}
	return m.standbyPass(link{}, dryRun).CopyShareGroup(ctx, name, wanted)
}

// shareGroupState is a share group's state in the selected topics.
type shareGroupState struct {
	starts map[string]map[int32]id.Offset // by topic and partition; negative where it has finished nothing
	lags   bool
}

func (m *Migration) shareGroupState(ctx context.Context, group string) (s shareGroupState, err error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	resp, err := req.RequestWith(ctx, m.Source.Client)
	if err == nil && len(resp.Groups) == 0 {
		err = errNoResult
	} else if err == nil {
		err = kerr.ErrorForCode(resp.Groups[0].ErrorCode)
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return s, nil
	} else if err != nil {
		return s, err
	}
	s.starts = map[string]map[int32]id.Offset{}
	for _, t := range resp.Groups[0].Topics {
		if !m.Selection.Includes(t.Topic) {
			continue
		}
		s.starts[t.Topic] = map[int32]id.Offset{}
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			s.starts[t.Topic][p.Partition], s.lags = id.Offset(p.StartOffset), s.lags || p.Lag > 0
		}
	}
	return s, err
}

// positions returns the group's position in each partition of the mirrors that it reads.
func (s shareGroupState) positions(mirrors []client.ExportedTopic) (all []protocol.QueuePartition) {
	for _, t := range mirrors {
		starts, reads := s.starts[t.Topic]
		for n := int32(0); reads && n < t.Partitions; n++ {
			all = append(all, protocol.QueuePartition{Topic: t.Topic, Partition: n, Started: true, Next: max(starts[n], 0)})
		}
	}
	return all
}
