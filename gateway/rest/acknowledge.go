package rest

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// receipt identifies one delivery of a record. Its text is:
//
//	<topic>:<partition>:<queue ID>:<lock>:<offset>:<cluster, hex>
type receipt struct {
	protocol.Ack
	cluster id.Cluster
}

func (a receipt) String() string {
	return fmt.Sprintf("%s:%d:%d:%d:%d:%v", a.Topic, a.Partition, a.QueueID, a.Lock, a.Offset, a.cluster)
}

func parseReceipt(text string) (a receipt, ok bool) {
	fields := strings.SplitN(text, ":", 6)
	if len(fields) != 6 || fields[0] == "" || len(fields[0]) > catalog.MaxNameBytes {
		return a, false
	}
	cluster, err := strconv.ParseUint(fields[5], 16, 64)
	if err != nil {
		return a, false
	}
	a.cluster = id.Cluster(cluster)
	var numbers [4]uint64
	for i, bits := range [...]int{31, 63, 63, 62} {
		if numbers[i], err = strconv.ParseUint(fields[i+1], 10, bits); err != nil {
			return a, false
		}
	}
	a.Ack = protocol.Ack{
		Topic: fields[0], Partition: int32(numbers[0]), QueueID: numbers[1], Lock: numbers[2], Offset: id.Offset(numbers[3]),
		Count: 1,
	}
	return a, a.QueueID != 0 && a.Lock != 0
}

type ackRequest struct {
	Acks boundedList[givenAck] `json:"acks"`
}

type givenAck struct {
	Receipt     string `json:"receipt"`
	Type        string `json:"type"`
	DelayMillis int64  `json:"delay_ms"`
	Reason      string `json:"reason"`
}

type ackResult struct {
	LockMillis int64  `json:"lock_ms,omitempty"`
	Error      string `json:"error,omitempty"`
}

var ackTypes = map[string]protocol.AckType{
	"accept": protocol.AckAccept, "release": protocol.AckRelease, "reject": protocol.AckReject, "renew": protocol.AckRenew,
}

func parseAcks(body []byte) ([]receipt, error) {
	const shape = `{"acks":[{"receipt":"...","type":"accept"}]}`
	req := ackRequest{Acks: boundedList[givenAck]{limit: maxAcks}}
	if err := decodeJSON(body, &req, "acks", shape); err != nil {
		return nil, err
	}
	if req.Acks.elements == nil {
		return nil, invalidf(`the body has no "acks"; expected %s`, shape)
	}
	acks, seen := make([]receipt, len(req.Acks.elements)), map[receipt]bool{}
	for i, given := range req.Acks.elements {
		a, ok := parseReceipt(given.Receipt)
		if !ok {
			return nil, invalidf("acknowledgement %d: %.64q is not a receipt", i+1, given.Receipt)
		}
		if seen[a] {
			return nil, invalidf("acknowledgement %d: the request has that receipt twice", i+1)
		}
		seen[a] = true
		switch a.Type, ok = ackTypes[given.Type]; {
		case !ok:
			return nil, invalidf(`acknowledgement %d: "type" must be accept, release, reject or renew`, i+1)
		case given.DelayMillis < 0 || given.DelayMillis > queues.MaxDelay.Milliseconds():
			return nil, invalidf(`acknowledgement %d: "delay_ms" must be from 0 to %d`, i+1, queues.MaxDelay.Milliseconds())
		case given.DelayMillis > 0 && a.Type != protocol.AckRelease:
			return nil, invalidf(`acknowledgement %d: only a release can have "delay_ms"`, i+1)
		}
		a.DelayMillis = given.DelayMillis
		a.Reason = strings.ToValidUTF8(given.Reason[:min(len(given.Reason), queues.MaxReasonBytes)], "")
		acks[i] = a
	}
	return acks, nil
}

// acknowledge serves POST /v1/queues/Q/acknowledge. Its status is 200 only if every acknowledgement applied.
func (c *call) acknowledge() error {
	body, err := c.readBody()
	if err != nil {
		return err
	}
	var acks []receipt
	err = c.parse(len(body) > smallBytes, func() (err error) {
		acks, err = parseAcks(body)
		return err
	})
	if err != nil {
		return err
	}
	outcomes, err := c.sendAcks(acks)
	if err != nil {
		return err
	}
	var worst *failure
	results := make([]ackResult, len(acks))
	for i, o := range outcomes {
		if results[i].LockMillis = o.LockMillis; o.Err == nil {
			continue
		}
		results[i].Error = o.Err.Name
		if f := failureOf(o.Err); worst == nil || f.retriable() && !worst.retriable() {
			kind, _ := o.Err.Code.Kind()
			worst, f.Message = f, fmt.Sprintf("acknowledgement %d: %s. %s", i+1, f.Message, kind.Sentence)
		}
	}
	if worst != nil {
		worst.Acks = results
		return worst
	}
	return c.reply(http.StatusOK, map[string][]ackResult{"acks": results})
}

// sendAcks repeats acknowledgements until their results are known. That is safe, because each names its lock.
func (c *call) sendAcks(acks []receipt) ([]protocol.AckResult, error) {
	here := c.Broker.Catalog().Cluster
	results, maybeApplied := make([]protocol.AckResult, len(acks)), make([]bool, len(acks))
	var pending []int
	for i := range acks {
		switch by := acks[i].cluster; {
		case by == here:
			pending = append(pending, i)
		case here == 0:
			return nil, protocol.NewError(protocol.CodeNotReady, "this broker has not joined its cluster yet")
		default:
			results[i].Err = protocol.NewError(protocol.CodeLockLost, "the receipt is from cluster %v, but this is cluster %v",
				by, here)
		}
	}
	for b := newBackoff(); len(pending) > 0; {
		req, resp := &protocol.AcknowledgeRequest{Queue: c.name}, new(protocol.AcknowledgeResponse)
		for _, i := range pending {
			req.Acks = append(req.Acks, acks[i].Ack)
		}
		if err := c.retry(func() error { return c.request(req, resp) }); err != nil {
			return nil, err
		}
		var again []int
		for n, i := range pending {
			switch results[i] = resp.Acks[n]; {
			case results[i].Err == nil:
			case maybeApplied[i] && errors.Is(results[i].Err, protocol.CodeRecordFinished) && acks[i].Type != protocol.AckRenew:
				results[i].Err = nil
			case results[i].Err.Code == protocol.CodeOutcomeUnknown:
				again, maybeApplied[i] = append(again, i), true
			case temporary(results[i].Err):
				again = append(again, i)
			}
		}
		if pending = again; len(pending) > 0 && !c.sleep(&b) {
			break
		}
	}
	return results, nil
}
