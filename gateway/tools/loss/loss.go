package loss

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// The values of Loss.Estimate.
const (
	about = "about"
	upTo  = "up to"
)

// Loss is what a change destroys in one topic.
type Loss struct {
	Topic     string     `json:"topic"`
	TopicID   id.TopicID `json:"-"`
	Records   int64      `json:"records"`
	Total     int64      `json:"total_records"`
	Estimate  string     `json:"estimate,omitempty"`   // qualifies Records; empty if it is a count
	Uncounted int        `json:"uncounted_partitions"` // partitions that did not report their offsets
	Uses      []string   `json:"uses,omitempty"`       // the topic's recent users; set by the caller
	Deleted   bool       `json:"deleted,omitempty"`    // the topic is deleted already, and its name may be in use again
}

// OfTopic returns the loss of a whole topic.
func OfTopic(t *protocol.DescribeTopicResponse) Loss {
	l := Loss{Topic: t.Topic, TopicID: t.TopicID}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		l.Total += p.Records()
		if !Counted(p) {
			l.Uncounted++
		}
	}
	l.Records = l.Total
	return l
}

// Counted reports whether the number of a partition's records is known. A replica that does not lead may lack some.
func Counted(p *protocol.DescribedPartition) bool { return p.LogStart >= 0 && p.Ready }

// OfDeleted returns the loss of a topic that could be undeleted.
func OfDeleted(t protocol.DeletedTopic) Loss {
	return Loss{
		Topic: t.Topic, TopicID: t.TopicID, Records: t.Records, Total: t.Records, Uncounted: int(t.Uncounted), Deleted: true,
	}
}

// OfOffsets returns the loss of n offsets. In a sparse topic, some of them have no record.
func OfOffsets(t *protocol.DescribeTopicResponse, n int64, sparse bool) Loss {
	l := Loss{Topic: t.Topic, TopicID: t.TopicID, Records: n, Total: OfTopic(t).Total}
	if sparse {
		l.Records, l.Estimate = min(n, l.Total), upTo
	}
	return l
}

// None reports whether it is certain that no record is lost.
func (l Loss) None() bool { return l.Records == 0 && l.Uncounted == 0 }

// String describes the lost records, such as "about 10 of 1,000 records in topic orders".
func (l Loss) String() string {
	topic := "topic " + l.Topic
	if l.Deleted {
		topic = "deleted " + topic
	}
	text := fmt.Sprintf("%s %s of %s in %s", l.Estimate, humanize.Comma(l.Records), plural(l.Total, "record"), topic)
	if l.Uncounted > 0 {
		text += ", and an unknown number in " + plural(int64(l.Uncounted), "unavailable partition")
	}
	return strings.TrimSpace(text)
}

func plural(n int64, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return humanize.Comma(n) + " " + thing
}
