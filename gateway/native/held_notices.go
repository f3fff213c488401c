package native

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// maxHeldNotices limits how many pairs of a queue and a topic heldNotices names.
const maxHeldNotices = 10

// heldAdvice applies to both jobs and dead letters.
const heldAdvice = "delete the queue with `troupe queue delete`, or let the records expire by setting the topic's own " +
	catalog.RetentionMillis

// topicHold is the sum of the brokers' reports about one queue and topic.
type topicHold struct {
	topic   *catalog.Topic
	queue   string
	bytes   int64
	refuses bool
}

// heldNotices names the queues for which topics keep expired records, however few.
func heldNotices(state *catalog.State, view partitions.ClusterView) (all []string) {
	var holds []topicHold
	for _, n := range view.Nodes {
		for _, u := range n.NearLimits {
			t := state.Topics.At(u.Partition.Topic)
			if u.Limit != partitions.LimitHeldBytes || t == nil {
				continue
			}
			i := slices.IndexFunc(holds, func(h topicHold) bool { return h.topic == t && h.queue == u.Group })
			if i < 0 {
				i, holds = len(holds), append(holds, topicHold{topic: t, queue: u.Group})
			}
			holds[i].bytes, holds[i].refuses = holds[i].bytes+u.Used, holds[i].refuses || u.Used >= u.Max
		}
	}
	slices.SortStableFunc(holds, func(a, b topicHold) int { return cmp.Compare(b.bytes, a.bytes) })
	for i, h := range holds {
		if i == maxHeldNotices {
			return append(all, "more queues keep expired records; the metric "+
				"troupe_partitions_queue_kept_expired_records names them")
		}
		all = append(all, h.notice())
	}
	return all
}

func (h topicHold) notice() string {
	what := "unfinished jobs"
	remedy := "run its workers, skip the jobs with `troupe queue reset`, redrive or discard those that " +
		"`troupe queue dead` lists"
	queue, letters := strings.CutPrefix(h.queue, catalog.RedrivePrefix)
	if letters {
		what, remedy = "dead letters", "run `troupe queue redrive` or `troupe queue discard`"
	}
	size, effect := "", "its writes are refused before that fills a disk"
	if h.bytes > 0 {
		size = " (about " + partitions.SizeText(h.bytes) + ")"
	}
	if h.refuses {
		effect = "its writes are refused now, because a disk is running out of space"
	}
	return fmt.Sprintf("topic %s keeps expired records%s for the %s of queue %q, and %s; %s, %s",
		h.topic.Name, size, what, queue, effect, remedy, heldAdvice)
}
