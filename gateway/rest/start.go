package rest

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/origin"
	"troupe/gateway/tools/position"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// startCursor returns where a read begins. A reconnecting stream's Last-Event-ID overrides the query.
func (c *call) startCursor() (at cursor, err error) {
	if c.query.Has("partition") {
		if at.partitions, err = parseSelection(c.query.Get("partition")); err != nil {
			return at, err
		}
		at.selected, at.offsets = true, make([]id.Offset, len(at.partitions))
	}
	last := c.lastEventID()
	from := cmp.Or(last, c.query.Get("from"))
	if given, ok := parseCursor(from); ok {
		if at.selected && !slices.Equal(at.partitions, given.partitions) {
			return at, invalidf("the cursor is for other partitions than the parameter partition names")
		}
		return given, c.checkCursor(&given)
	} else if last != "" {
		return at, invalidf("the last event ID is not a cursor: %.64q", last)
	} else if !c.query.Has("from") {
		from = "start"
	}
	offsets, explicit := parseOffsets(from)
	start, ok := parseStart(from, time.UnixMilli(int64(c.Broker.Now().Time)))
	if !explicit && !ok {
		return at, invalidf("invalid value %.64q for from: must be a cursor, start, end, a time such as "+
			"2030-05-17T09:00:00Z or -15m, or offsets such as 0:120,1:45", from)
	}
	highest := slices.Max(append(slices.Collect(maps.Keys(offsets)), append(at.partitions, 0)...))
	t, err := c.findTopic(catalog.OperationRead, 0, highest)
	if err != nil {
		return at, err
	}
	at.issuer, at.topic = issuer{c.cluster(), c.Broker.Catalog().Era()}, t.ID
	if err := cmp.Or(c.checkPartition(t, highest), at.cover(len(t.Partitions))); err != nil {
		return at, err
	}
	if explicit {
		used := false
		for i, partition := range at.partitions {
			offset, given := offsets[partition]
			at.offsets[i], used = offset, used || given
		}
		if !used {
			return at, invalidf("from has no offset for any partition that the parameter partition names; to read " +
				"those from their first records, use from=start")
		}
		return at, nil
	}
	listed, err := c.listOffsets(t.ID, at.partitions, start.At, start.Time)
	for i := range listed {
		if start.At == protocol.OffsetAtTime {
			if err := c.startBeforeGap(&listed[i]); err != nil {
				return at, err
			}
		}
		at.offsets[i] = listed[i].Offset
	}
	at.issuer.era = c.Broker.Catalog().Era() // a restored cluster changes it before it has leaders
	return at, err
}

// lastEventID returns the ID after which a stream reconnects, or "". Polyfills of EventSource cannot always set
// headers, and add it to their first URL instead.
func (c *call) lastEventID() string {
	return cmp.Or(c.r.Header.Get("Last-Event-ID"), c.query.Get("lastEventId"))
}

// hasCursor reports whether a read begins at a cursor. Any other position depends on when it is looked up.
func (c *call) hasCursor() bool {
	_, ok := parseCursor(cmp.Or(c.lastEventID(), c.query.Get("from")))
	return ok
}

// parseStart parses start, end, a time with its zone, or a negative duration.
func parseStart(text string, now time.Time) (protocol.OffsetPartition, bool) {
	switch text {
	case "start":
		return protocol.OffsetPartition{At: protocol.OffsetEarliest}, true
	case "end":
		return protocol.OffsetPartition{At: protocol.OffsetLatest}, true
	}
	t, err := time.Parse(time.RFC3339, strings.ReplaceAll(text, " ", "+")) // an unescaped + arrives as a space
	if ago, ok := position.ParseAgo(text, now); ok {
		t, err = ago, nil
	}
	return protocol.OffsetPartition{At: protocol.OffsetAtTime, Time: id.Timestamp(max(t.UnixMilli(), 0))}, err == nil
}

func (c *call) cluster() id.Cluster { return c.Broker.Brokers().Cluster }

// checkCursor returns an error unless a cursor is for the topic in the path.
func (c *call) checkCursor(at *cursor) error {
	if at.issuer.cluster != c.cluster() {
		t, err := c.findTopic(catalog.OperationRead, 0, 0)
		if err != nil {
			return err
		}
		if t.Restore.Mirror && t.Restore.Backup == origin.OfTroupe(at.issuer.cluster, at.topic, c.name) {
			return failf(http.StatusGone, "OTHER_CLUSTER", "the cursor is from the cluster that this one has copied "+
				"as a standby; use %s", at.query())
		}
		return failf(http.StatusGone, "OTHER_CLUSTER", "the cursor is from another cluster, and its offsets may stand "+
			"for other records here; use from=start")
	}
	last := at.partitions[len(at.partitions)-1]
	t, err := c.findTopic(catalog.OperationRead, at.topic, last)
	if err != nil {
		return c.explainReplaced(err)
	}
	if err := c.checkEra(at); err != nil {
		return err
	}
	return c.checkPartition(t, last)
}

// checkEra returns an error if offsets may have been reused since a cursor was issued.
func (c *call) checkEra(at *cursor) error {
	if at.issuer.era == c.Broker.Catalog().Era() {
		return nil
	}
	if err := c.refresh(); err != nil { // this broker may be the one that is behind
		return err
	}
	if at.issuer.era == c.Broker.Catalog().Era() {
		return nil
	}
	return failf(http.StatusGone, "CLUSTER_RESTORED", "the cursor is from before a broker was restored from a copy or the "+
		"catalog was recovered, so its offsets may stand for other records; use from=start, or a time before the copy. "+
		"If %s has lost no records, use %s", c.subject(), at.query())
}

// explainReplaced adds advice to the error for a cursor of another topic.
func (c *call) explainReplaced(err error) error {
	if !errors.Is(err, protocol.CodeTopicRecreated) {
		return err
	}
	return failf(http.StatusGone, protocol.CodeTopicRecreated.Error(), "the cursor is for another topic, or %s was "+
		"replaced; use from=start", c.subject())
}

// listOffsets looks up an offset in each partition.
func (c *call) listOffsets(topic id.TopicID, partitions []int32, at protocol.OffsetAt,
	when id.Timestamp) ([]protocol.ListedOffset, error) {
	req, resp := new(protocol.ListOffsetsRequest), new(protocol.ListOffsetsResponse)
	if at != protocol.OffsetAtTime {
		when = protocol.NoTimestamp
	}
	for _, p := range partitions {
		req.Partitions = append(req.Partitions,
			protocol.OffsetPartition{Topic: c.name, TopicID: topic, Partition: p, At: at, Time: when})
	}
	err := c.retry(func() error {
		err := c.request(req, resp)
		for i := 0; err == nil && i < len(resp.Partitions); i++ {
			err = orNil(resp.Partitions[i].Err)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return resp.Partitions, nil
}

// confirmedEnd returns a partition's end offset from a leader that a quorum has confirmed.
func (c *call) confirmedEnd(topic id.TopicID, partition int32) (id.Offset, error) {
	listed, err := c.listOffsets(topic, []int32{partition}, protocol.OffsetLatest, 0)
	if err != nil {
		return 0, err
	}
	return listed[0].LogEnd, nil
}
