package rest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/inprocess"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// acquire serves POST /v1/queues/Q/acquire.
func (c *call) acquire() error {
	limit, wait, err := c.limitAndWait(1, maxAcquireRecords, maxWait)
	if err != nil {
		return err
	}
	// Until the body has been read, the server does not notice that the client has left.
	if body, err := c.readBody(); err != nil {
		return err
	} else if text := string(bytes.TrimSpace(body)); text != "" && text != "{}" {
		return invalidf("this route takes no body; put topic, limit and wait in the query")
	}
	// The request must complete even if the client leaves, so that its records can be returned.
	defer c.endWaitsOnStop()()
	defer context.AfterFunc(c.r.Context(), c.session.EndWaits)()
	req := &protocol.AcquireRequest{
		Queue: c.name, Topics: c.query["topic"], MaxRecords: int32(limit), MaxBytes: pageBytes,
		Existing: true, // a mistyped topic must not send its records to the queue's other workers
	}
	existed := c.queueExists()
	for until, b, first := time.Now().Add(wait), readBackoff(wait), true; ; {
		if err := c.awaitQuota(); err != nil {
			return err
		}
		req.WaitMillis = ceilMillis(time.Until(until))
		deliveries, err := c.acquireOnce(req)
		if !temporary(err) {
			// A queue that is deleted during the wait must not come back.
			missing := errors.Is(err, protocol.CodeUnknownQueue) && len(req.Topics) > 0
			create := first && missing && !existed && !c.queueExists()
			if req.Existing, first = !create, false; create {
				continue
			}
			if missing && c.queueExists() {
				f := failureOf(err)
				f.Message += "; to add a topic, run `troupe queue alter QUEUE --add-topic TOPIC`. The queue then " +
					"starts where its --from says. If it needs earlier records, first stop its workers, and also run " +
					"`troupe queue reset QUEUE --topic TOPIC --to POSITION`"
				return f
			}
		} else if c.queueExists() {
			req.Existing = true // the name may stand for another topic by now
		}
		switch {
		case len(deliveries) > 0:
			return c.deliver(deliveries, nil)
		case err != nil && (!temporary(err) || !c.sleep(&b)):
			return err
		case err == nil && (!time.Now().Before(until) || !c.sleep(&b)):
			return c.deliver(nil, c.blockedQueue(req.Topics))
		}
	}
}

func (c *call) queueExists() bool {
	q := c.Broker.Catalog().Queue(c.name)
	return q != nil && q.Topics.Len() > 0
}

// acquireOnce returns the deliveries that have records, and the error of any other partition. The session holds
// their memory.
func (c *call) acquireOnce(req *protocol.AcquireRequest) (deliveries []protocol.Delivery, err error) {
	var resp protocol.AcquireResponse
	defer func() {
		if len(deliveries) == 0 {
			c.session.Release()
		}
	}()
	if err := c.session.RequestAndHold(context.WithoutCancel(c.r.Context()), req, &resp); err != nil {
		return nil, err
	}
	failed := resp.Err
	for _, d := range resp.Deliveries {
		if t := c.Broker.Catalog().Topics.At(d.TopicID); t != nil && string(t.Name) != d.Topic {
			// An undeletion has renamed the topic during the wait. The next attempt resolves the name again.
			failed = protocol.NewError(protocol.CodeNotReady, "topic %q has been replaced", d.Topic)
			d.Topic = string(t.Name)
			c.giveBack(returns(&d))
		} else if len(d.Acquired) > 0 {
			deliveries = append(deliveries, d)
		} else if failed == nil || d.Err != nil && !temporary(d.Err) {
			failed = d.Err
		}
	}
	if failed != nil && failed.Code == protocol.CodeOutcomeUnknown { // any lock that it took will expire
		failed = protocol.NewError(protocol.CodeUnavailable, "%s", failed.Message)
	}
	return deliveries, orNil(failed)
}

// returns lists the acknowledgements that return all records of a delivery.
func returns(d *protocol.Delivery) (acks []protocol.Ack) {
	for _, a := range d.Acquired {
		acks = append(acks, protocol.Ack{
			Topic: d.Topic, Partition: d.Partition, QueueID: d.QueueID, Lock: d.Lock, Offset: a.Offset, Count: a.Count,
			Type: protocol.AckReturn,
		})
	}
	return acks
}

// handout collects the records for the response to an acquire.
type handout struct {
	cluster id.Cluster
	records []handedRecord
	bytes   int // of records
	// held is the memory that bytes may reach: at first that of the batches, which the records replace. grow adds to it.
	held    int
	grow    func(n int) bool
	refused bool // grow has failed
	// sent and left are those in records and the others, as acknowledgements that return them.
	sent, left []protocol.Ack
}

type handedRecord struct {
	client.Record
	members string // of its JSON object, other than the record's own
}

// deliver responds with the records, and returns those to the queue that the client does not get.
func (c *call) deliver(deliveries []protocol.Delivery, blocked []blockedPartition) (err error) {
	h := handout{cluster: c.Broker.Catalog().Cluster, grow: c.session.Grow}
	for i := range deliveries {
		for _, b := range deliveries[i].Batches {
			h.held += len(b)
		}
	}
	for i := range deliveries {
		err = cmp.Or(h.add(c.session.config.Shared.Inflate, &deliveries[i], c.session.config.Limits.DecompressedBytes), err)
		deliveries[i].Batches = nil
	}
	if max(h.bytes, h.held) <= smallBytes {
		c.session.Release()
	}
	switch expired := c.checkSession(); {
	case expired != nil:
		err = expired
	case len(h.sent) == 0 && err != nil:
	case len(h.sent) == 0 && h.refused:
		err = errNoMemory("requests and responses", c.memory.Limit())
	case c.r.Context().Err() != nil:
		err = c.r.Context().Err()
	default:
		c.giveBack(h.left) // first, because the client may ask for them at once
		h.left, err = nil, c.sendHandout(h.records, blocked)
	}
	if err != nil {
		c.giveBack(append(h.left, h.sent...))
	}
	return err
}

func (c *call) sendHandout(records []handedRecord, blocked []blockedPartition) (err error) {
	c.out = append(c.out, `{"records":[`...)
	separator := "\n"
	for i := range records {
		c.out, separator = append(c.out, separator...), ",\n"
		if err := c.appendRecord(records[i].members, &records[i].Record); err != nil {
			return err
		}
	}
	c.out = appendBlocked(append(c.out, "\n]"...), blocked)
	if c.out = append(c.out, "}\n"...); c.started {
		err = c.spill(0)
	} else {
		err = c.send(http.StatusOK, c.out)
	}
	return cmp.Or(err, http.NewResponseController(c.w).Flush())
}

// add appends a delivery's records, until the response has maxAcquireBytes or no more memory.
func (h *handout) add(inflate exchange.Decompressors, d *protocol.Delivery, maxDecompressed int) (err error) {
	deliveries := map[id.Offset]int32{}
	for _, a := range d.Acquired {
		for n := range a.Count {
			deliveries[a.Offset+id.Offset(n)] = a.Deliveries
		}
	}
	ack := protocol.Ack{
		Topic: d.Topic, Partition: d.Partition, QueueID: d.QueueID, Lock: d.Lock, Count: 1, Type: protocol.AckReturn,
	}
	visit := func(r *batch.Record) bool {
		if count, ok := deliveries[r.Offset]; ok && h.bytes < maxAcquireBytes && h.reserve(r) {
			delete(deliveries, r.Offset)
			ack.Offset = r.Offset
			h.append(d, ack, count, r)
		}
		return len(deliveries) > 0 && h.bytes < maxAcquireBytes && !h.refused
	}
	for _, b := range d.Batches {
		if err = inflate.Walk(b, maxDecompressed, protocol.MaxHeaders, visit); err != nil {
			err = protocol.NewError(protocol.CodeInternal, "topic %q partition %d: cannot decode a record: %v", d.Topic,
				d.Partition, err)
			break
		}
	}
	for _, ack.Offset = range slices.Sorted(maps.Keys(deliveries)) {
		h.left = append(h.left, ack)
	}
	return err
}

// reserve takes the memory for a copy of a record, in steps, and reports whether it succeeded.
func (h *handout) reserve(r *batch.Record) bool {
	if more := h.bytes + batch.RecordBound(r.Key, r.Value, r.Headers) - h.held; more > smallBytes && !h.refused {
		if h.refused = !h.grow(more); !h.refused {
			h.held += more
		}
	}
	return !h.refused
}

// append copies a record, which may be in the decompressor's memory.
func (h *handout) append(d *protocol.Delivery, ack protocol.Ack, deliveries int32, r *batch.Record) {
	rec := client.Record{
		Topic: d.Topic, Partition: d.Partition, Offset: r.Offset, Timestamp: time.UnixMilli(int64(r.Timestamp)),
		Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value),
	}
	for _, header := range r.Headers {
		rec.Headers = append(rec.Headers, client.Header{Key: strings.Clone(header.Key), Value: bytes.Clone(header.Value)})
	}
	members := fmt.Sprintf(`"receipt":%q,"deliveries":%d,"lock_ms":%d,"suspect":%t,`, receipt{ack, h.cluster}, deliveries,
		d.LockMillis, d.Suspect)
	h.records, h.sent = append(h.records, handedRecord{rec, members}), append(h.sent, ack)
	h.bytes += len(members) + batch.RecordBound(r.Key, r.Value, r.Headers)
}

// giveBack returns records to the queue without counting their delivery. If that fails, their locks expire.
func (c *call) giveBack(acks []protocol.Ack) {
	if len(acks) == 0 {
		return
	}
	// The broker acts for itself, because the client's login may have ended.
	config, ctx := c.session.config, context.WithoutCancel(c.r.Context())
	config.Identity, config.Quota, config.Activity, config.Account = access.Anybody(), nil, nil, nil
	if conn, err := inprocess.Open(ctx, config, new(protocol.HelloRequest)); err == nil {
		defer conn.Close()
		_ = conn.Request(ctx, &protocol.AcknowledgeRequest{Queue: c.name, Acks: acks}, new(protocol.AcknowledgeResponse))
	}
}
