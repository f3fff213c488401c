package rest

import (
	"bytes"
	"cmp"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// produced is the result of one record on Troupe's own route.
type produced struct {
	Partition int32      `json:"partition"`
	Offset    *id.Offset `json:"offset,omitempty"`
	Error     string     `json:"error,omitempty"`
}

// produce serves POST /v1/topics/T/records.
func (c *call) produce() error {
	topic, err := c.findTopic(catalog.OperationWrite, 0, 0)
	if err != nil {
		return err
	}
	w := &write{call: c, topic: topic}
	if err = w.loadBody(nil); err == nil {
		err = w.prepare()
	}
	if err != nil {
		return err
	}
	f := w.run()
	results := make([]produced, len(w.reported()))
	for i := range results {
		r := &w.records[i]
		if results[i].Partition = r.partition; r.err == nil {
			results[i].Offset = &r.offset
		} else if results[i].Error = r.err.Name; r.err.Outcome() != protocol.NotDone {
			results[i].Error = protocol.CodeOutcomeUnknown.Error()
		}
	}
	if f == nil {
		return c.reply(http.StatusOK, struct {
			Offsets []produced `json:"offsets"`
		}{results})
	}
	if f.status == http.StatusServiceUnavailable {
		f.Offsets = results
	}
	return f
}

// loadBody converts the request's body to records. If pathKey is not nil, it is the key of those that have none.
func (w *write) loadBody(pathKey []byte) error {
	in := &input{call: w.call, pathKey: pathKey}
	in.parser.Advice, in.parser.MaxHeaders = "add the parameter format=lines", protocol.MaxHeaders
	if err := in.parseParameters(w); err != nil {
		return err
	}
	body, err := w.readBody()
	if err != nil {
		return err
	}
	if err := in.setTime(w.topic); err != nil {
		return err
	}
	if err := in.loadSchemas(); err != nil {
		return err
	}
	format, err := in.format(body)
	if err != nil {
		return err
	}
	count := 1
	if format != formatRaw {
		count = min(count+bytes.Count(body, []byte("\n")), maxWriteRecords)
	}
	in.work = in.encodingBytes(body, format)
	return w.load(body, count, in.work, func() ([]record, error) { return in.records(body, format, count) })
}

// parseParameters reads the parameters that apply to every record, other than the time.
func (in *input) parseParameters(w *write) error {
	partition, err := in.number("partition", anyPartition, 0, math.MaxInt32)
	if err != nil {
		return err
	}
	end, err := in.number("expect_end", int64(protocol.NoOffset), 0, math.MaxInt64)
	if err != nil {
		return err
	}
	if in.common.partition, w.expectEnd = int32(partition), id.Offset(end); end >= 0 && partition == anyPartition {
		return invalidf("expect_end requires the parameter partition")
	}
	w.atomic = w.atomic || end >= 0
	if in.query.Has("key") {
		in.common.key = append([]byte{}, in.query.Get("key")...)
	}
	for _, header := range in.query["header"] {
		name, value, ok := strings.Cut(header, ":")
		if !ok {
			return invalidf("invalid value %.64q for header: must be NAME:VALUE", header)
		}
		in.common.headers = append(in.common.headers, batch.RecordHeader{Key: name, Value: append([]byte{}, value...)})
	}
	return nil
}

// setTime sets the time of the records: their due time, or else the broker's.
func (in *input) setTime(topic *catalog.Topic) error {
	delay, at := in.query.Get("in"), in.query.Get("at")
	in.common.time, in.due = in.Broker.Now().Time, in.query.Has("in") || in.query.Has("at")
	switch {
	case !in.due:
		return nil
	case in.query.Has("in") && in.query.Has("at"):
		return invalidf("in and at cannot be used together")
	case in.query.Has("in"):
		d, err := position.ParseDuration(delay)
		if err != nil || d < 0 || d > queues.MaxScheduleDelay {
			return invalidf("invalid value %.64q for in: must be a duration up to 366d, such as 90s, 2h or 3d", delay)
		}
		in.common.time += id.Timestamp(d.Milliseconds())
	default:
		t, err := time.Parse(time.RFC3339, strings.ReplaceAll(at, " ", "+")) // an unescaped + arrives as a space
		if err != nil || t.UnixMilli() < 0 {
			return invalidf("invalid value %.64q for at: must be a time with a zone, such as 2030-05-17T09:00:00Z", at)
		}
		// Round up, so as never to be early. Retention counts from this time, so it must not be in the past.
		in.common.time = max(in.common.time, id.Timestamp(t.Add(time.Millisecond-1).UnixMilli()))
	}
	return in.checkScheduled(topic)
}

// checkScheduled refuses a due time that no queue would wait for.
func (in *input) checkScheduled(topic *catalog.Topic) error {
	refusal := func() error {
		state := in.Broker.Catalog()
		return state.DueTimesOf(cmp.Or(state.Topics.At(topic.ID), topic)).Refusal(string(topic.Name))
	}
	if refusal() == nil {
		return nil
	}
	if err := in.refresh(); err != nil {
		return brokerError(in.subject(), err)
	}
	if err := refusal(); err != nil {
		return failf(http.StatusConflict, "NOT_SCHEDULED", "%v", err)
	}
	return nil
}

func formatTime(t id.Timestamp) string {
	if when := time.UnixMilli(int64(t)).UTC(); when.Year() <= 9999 {
		return when.Format(time.RFC3339)
	}
	return strconv.FormatInt(int64(t), 10)
}
