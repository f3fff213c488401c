package migrate

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/troupe/internal/mirror"
)

// shareGroups reports the share groups that cannot be copied as queues. Those of Kafka are a loss if they
// are known to have unfinished records in a selected topic. Those of Troupe are one in any case, because
// their workers would start again at the earliest record.
func (m *Migration) shareGroups() carrier {
	return carrier{"share groups", slowIntervals, func(ctx context.Context, _ bool) (o mirror.Omissions, err error) {
		l, err := m.link(ctx)
		if err != nil || l.client != nil {
			return o, err
		}
		groups, err := m.selectedGroups(ctx, true)
		for _, g := range groups {
			if reads, lags := m.shareGroupState(ctx, g.name); reads && l.failure != nil {
				mirror.Addf(&o.Losses, "queue %q is not copied (--exclude-group leaves it out): %v", g.name, l.failure)
			} else if lags {
				mirror.Addf(&o.Losses, "share group %q has unfinished records, and is not copied; drain it, or pass "+
					"--exclude-group", g.name)
			} else {
				mirror.Addf(&o.Notes, "the delivery state of share group %q: drain it before the cut-over", g.name)
			}
		}
		return o, err
	}}
}

// shareGroupState reports whether a group is known to read a selected topic, and to lag in one.
func (m *Migration) shareGroupState(ctx context.Context, group string) (reads, lags bool) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	resp, err := req.RequestWith(ctx, m.Source.Client)
	if err != nil || len(resp.Groups) == 0 {
		return false, false
	}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			if m.Selection.Includes(t.Topic) {
				reads, lags = true, lags || p.Lag > 0
			}
		}
	}
	return reads, lags
}
