package queue

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
)

// A workReport prints the outcome of each delivery of queue work.
type workReport struct {
	queue, broker string
	problems      io.Writer
	lines         io.Writer   // gets a JSON line for each delivery; nil without --output json
	stop          func(error) // stops the work if lines fails

	// Only result changes these.
	confirmed   map[client.AckType]int64
	exhausted   int64 // not included in confirmed
	unconfirmed int64
	err         error // from writing to lines

	// Only retry uses these.
	failingSince, lastFailure, lastNotice time.Time
}

// outcomeWords name the acknowledgements that Queue.Work sends.
var outcomeWords = map[client.AckType]string{
	client.AckAccept: "accepted", client.AckRelease: "released", client.AckReject: "rejected", client.AckReturn: "returned",
}

// JSONOutcome is the line that --output json prints for a delivery.
type JSONOutcome struct {
	Topic         string        `json:"topic"`
	Partition     int32         `json:"partition"`
	Offset        client.Offset `json:"offset"`
	Key           *string       `json:"key"`
	KeyBase64     string        `json:"key_base64,omitempty"`
	DeliveryCount int           `json:"delivery_count"`
	Outcome       string        `json:"outcome"`
	Reason        string        `json:"reason,omitempty"`
	Confirmed     bool          `json:"confirmed"`       // the cluster has stored the outcome
	Error         string        `json:"error,omitempty"` // why it is not confirmed
}

func (w *workReport) result(r client.WorkResult) {
	d := r.Delivery
	o := JSONOutcome{
		Topic: d.Topic, Partition: d.Partition, Offset: d.Offset, DeliveryCount: d.Count,
		Outcome: outcomeWords[r.Type], Reason: r.Reason, Confirmed: r.Err == nil,
	}
	switch {
	case r.Err != nil:
		w.unconfirmed++
		o.Error = cli.OneLine(r.Err)
	case r.Exhausted:
		w.exhausted++
		o.Outcome = "exhausted"
	default:
		w.confirmed[r.Type]++
	}
	switch {
	case w.lines != nil:
		o.Key, o.KeyBase64 = display.JSONText(d.Key)
		w.writeLine(o)
	case r.Err != nil:
		fmt.Fprintf(w.problems, "warning: acknowledgement not confirmed: %s\n", controlsEscaped(o.Error))
	case r.Reason != "":
		fmt.Fprintf(w.problems, "%s %s/%d offset %d after delivery %d: %s\n", o.Outcome, d.Topic, d.Partition, d.Offset,
			d.Count, controlsEscaped(r.Reason))
	}
}

func (w *workReport) writeLine(o JSONOutcome) {
	encoder := json.NewEncoder(w.lines)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(o)
	if err == nil || w.err != nil {
		return
	}
	w.err = err
	if errors.Is(err, syscall.EPIPE) {
		w.err = terminal.ErrUnread
	}
	w.stop(w.err)
}

// retry prints why no records arrive: first after RetryNoticeDelay, then every RetryInterval.
func (w *workReport) retry(err error) {
	now := time.Now()
	if now.Sub(w.lastFailure) > cli.RetryInterval {
		w.failingSince = now
	}
	w.lastFailure = now
	if now.Sub(w.failingSince) < cli.RetryNoticeDelay || now.Sub(w.lastNotice) < cli.RetryInterval {
		return
	}
	w.lastNotice = now
	reason := cli.OneLine(err)
	if errors.Is(err, client.ErrUnreachable) {
		reason = "cannot reach a broker at " + w.broker
	}
	fmt.Fprintf(w.problems, "waiting for queue %s: %s\n", view.Printable(w.queue), controlsEscaped(reason))
}

func (w *workReport) summary() {
	line := fmt.Sprintf("%s accepted, %s released, %s rejected", humanize.Comma(w.confirmed[client.AckAccept]),
		humanize.Comma(w.confirmed[client.AckRelease]), humanize.Comma(w.confirmed[client.AckReject]))
	if w.exhausted > 0 {
		line += ", " + humanize.Comma(w.exhausted) + " exhausted"
	}
	if w.unconfirmed > 0 {
		line += ", " + humanize.Comma(w.unconfirmed) + " unconfirmed"
	}
	fmt.Fprintln(w.problems, line)
}
