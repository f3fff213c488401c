package console

import (
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
)

// mirrorStatuses returns the status of each mirror among the topics, by name.
func (v *visit) mirrorStatuses(topics []protocol.MetadataTopic) map[string]*mirror.Status {
	return mirror.Statuses(topics, func() ([]protocol.GroupOffset, error) {
		req := &protocol.GroupOffsetsRequest{Group: mirror.ProgressGroup, IgnorePending: true}
		resp := new(protocol.GroupOffsetsResponse)
		err := v.request(v.r.Context(), req, resp)
		return resp.Offsets, err
	}, time.Now())
}

// mirrorStatus returns the status of a described topic, or nil if it is not a mirror.
func (v *visit) mirrorStatus(t *protocol.DescribeTopicResponse) *mirror.Status {
	listed := protocol.MetadataTopic{
		Topic: t.Topic, Mirror: t.Mirror, Partitions: make([]protocol.MetadataPartition, len(t.Partitions)),
	}
	return v.mirrorStatuses([]protocol.MetadataTopic{listed})[t.Topic]
}

// markMirrors sets the status of the rows that are mirrors.
func (v *visit) markMirrors(rows []topicRow, topics []protocol.MetadataTopic) {
	statuses := v.mirrorStatuses(topics)
	for i := range rows {
		row := &rows[i]
		if row.Mirror = statuses[row.Name]; row.Mirror != nil && row.Mirror.Halted() && row.Sign == "good" {
			row.Sign, row.Word = "warn", "not copying"
		}
	}
}

// mirrorNotices returns the cluster page's notices and warnings about mirrors.
func (v *visit) mirrorNotices() (notices, warnings []string) {
	all := new(protocol.MetadataResponse)
	if v.request(v.r.Context(), &protocol.MetadataRequest{}, all) != nil {
		return nil, nil
	}
	return mirror.Assess(v.mirrorStatuses(all.Topics))
}
