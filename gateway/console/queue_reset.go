package console

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// queueReset is the preview or the result of a queue's reset.
type queueReset struct {
	Partitions []protocol.ResetPartition
	Preview    *preview // nil for a result

	targets []resetTarget // one for each of Partitions
	locked  int64         // records in them
}

// resetQueue resets a queue if its name was typed. Otherwise it shows a preview.
func (v *visit) resetQueue() error {
	name, shown := v.r.URL.Query().Get("name"), v.confirmedPreview()
	form := resetForm{To: v.form("to"), Topic: v.r.PostFormValue("topic"), Partitions: v.form("partitions")}
	showForm := func() error { return v.describeQueue(name, queueForms{Form: form}) }
	reset, err := v.planQueueReset(name, form)
	switch {
	case err != nil:
		return v.redisplay(err, showForm)
	case !v.typed(name):
		if v.r.PostFormValue("typed") != "" {
			v.setFormError(&formError{"queue not reset: the name you typed does not match the queue name"})
		}
	case shown != nil && !shown.restore(form, reset.targets):
		v.setFormError(errStalePreview)
	default:
		if err := v.applyQueueReset(name, reset); err != nil {
			return v.redisplay(err, showForm)
		}
		if shown == nil { // without a preview, a reload would repeat the reset
			return v.redirect(queuePath(name) + "&done=queue-reset")
		}
		return v.describeQueue(name, queueForms{ResetDone: reset})
	}
	reset.Preview = resetPreview(form, reset.targets)
	return v.describeQueue(name, queueForms{Form: form, ResetPlan: reset})
}

// planQueueReset finds the new offsets, without changing anything.
func (v *visit) planQueueReset(queue string, form resetForm) (*queueReset, error) {
	req, err := form.queueRequest(queue)
	if err != nil {
		return nil, err
	}
	req.DryRun = true
	resp, described := new(protocol.ResetQueueResponse), new(protocol.DescribeQueueResponse)
	if err := v.request(v.r.Context(), req, resp); err != nil {
		return nil, err
	}
	if err := resetFailure(resp.Partitions); err != nil {
		return nil, err
	}
	if err := v.request(v.r.Context(), &protocol.DescribeQueueRequest{Queue: queue}, described); err != nil {
		return nil, err
	}
	type key struct {
		topic     string
		partition int32
	}
	states := map[key]protocol.QueuePartition{}
	for _, p := range described.Partitions {
		states[key{p.Topic, p.Partition}] = p
	}
	reset := &queueReset{Partitions: resp.Partitions}
	var resolved []id.Offset
	for i := range reset.Partitions {
		p := &reset.Partitions[i]
		resolved = append(resolved, p.Offset)
		state := states[key{p.Topic, p.Partition}]
		log := position.Range{LogStart: state.LogStart, HighWatermark: state.HighWatermark}
		reset.targets = append(reset.targets, resetTarget{state.TopicID, p.Partition, p.Before, log, &p.Offset, state.Delivered})
		reset.locked += state.Locked
	}
	if err := (position.Position{Kind: position.Offset, Offset: req.Offset}).CheckClamped(resolved, time.Now()); err != nil {
		return nil, &formError{err.Error()}
	}
	return reset, nil
}

// applyQueueReset moves each partition to its offset. That takes a request for each, so it first
// checks all of them for locks, and continues if the browser disconnects.
func (v *visit) applyQueueReset(queue string, reset *queueReset) error {
	if reset.locked > 0 {
		return &formError{fmt.Sprintf("queue not reset: workers still hold locks on records (%d); stop the workers, "+
			"and wait until the locks are released or have expired", reset.locked)}
	}
	ctx := context.WithoutCancel(v.r.Context())
	for i, p := range reset.Partitions {
		req := &protocol.ResetQueueRequest{
			Queue: queue, Topic: p.Topic, Partitions: []int32{p.Partition}, To: protocol.ResetOffset, Offset: p.Offset,
		}
		resp := new(protocol.ResetQueueResponse)
		err := v.request(ctx, req, resp)
		if err == nil {
			err = resetFailure(resp.Partitions)
		}
		switch {
		case err != nil && i == 0:
			return err
		case err != nil:
			return &formError{fmt.Sprintf("only the first %d of %d partitions were reset: %v", i,
				len(reset.Partitions), err)}
		}
		reset.Partitions[i] = resp.Partitions[0]
	}
	return nil
}

// resetFailure returns an error if a reset has failed in some partition, or has none.
func resetFailure(all []protocol.ResetPartition) error {
	if len(all) == 0 {
		return &formError{"the queue has no topics"}
	}
	for _, p := range all {
		if p.Err != nil {
			return &formError{fmt.Sprintf("cannot reset %s/%d: %s", p.Topic, p.Partition, p.Err.Message)}
		}
	}
	return nil
}

// queueRequest converts the form into a request to reset a queue.
func (f resetForm) queueRequest(queue string) (*protocol.ResetQueueRequest, error) {
	if f.To == "" {
		return nil, &formError{"missing reset position: enter start, end, an offset, or a time such as 14:05 or -1h"}
	}
	to, err := parseResetPosition(f.To, time.Now())
	if err != nil {
		return nil, err
	}
	req := &protocol.ResetQueueRequest{Queue: queue, Topic: f.Topic}
	to.SetQueueTarget(req)
	if f.Partitions == "" {
		return req, nil
	}
	if f.Topic == "" {
		return nil, &formError{"to reset specific partitions, first select a topic"}
	}
	for field := range strings.SplitSeq(f.Partitions, ",") {
		n, err := strconv.ParseInt(strings.TrimSpace(field), 10, 32)
		if err != nil || n < 0 {
			return nil, &formError{"invalid partitions: must be comma-separated numbers, such as 0,2"}
		}
		req.Partitions = append(req.Partitions, int32(n))
	}
	return req, nil
}
