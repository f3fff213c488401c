package console

import (
	"time"

	"troupe/gateway/protocol"
)

// queueForms is the state of the forms on a queue's page after one was submitted.
type queueForms struct {
	Form      resetForm
	ResetPlan *queueReset
	ResetDone *queueReset
	Redriven  *protocol.RedriveQueueResponse
	Discards  bool // the form discarded dead letters instead of redriving them
	Discarded int64
	Forecast  *redriveForecast
	Copy      string // the choice for deleted originals
}

// redriveTime is how long one submission of the form redrives. The broker keeps the position, so
// the next one continues.
const redriveTime = 10 * time.Second

// redriveQueue redrives the dead letters of a queue whose name was typed, or shows a dry run.
func (v *visit) redriveQueue() error {
	name := v.r.URL.Query().Get("name")
	forms := queueForms{Copy: v.form("copy")}
	show := func() error { return v.describeQueue(name, forms) }
	showPreview := func() (err error) {
		if forms.Forecast, err = v.forecastRedrive(name, nil, redriveTime); err != nil {
			return v.redisplay(err, show)
		}
		return show()
	}
	switch {
	case v.form("step") == "preview":
		return showPreview()
	case !v.typed(name):
		v.setFormError(&formError{"nothing was redriven: the name you typed does not match the queue name"})
		return showPreview()
	}
	req := &protocol.RedriveQueueRequest{Queue: name, Missing: v.missingChoice()}
	if shown := v.confirmedPreview(); shown != nil {
		var err error
		if req.Cursor, err = v.previewedLetters(name, shown); err != nil {
			return v.redisplay(err, showPreview)
		}
	}
	total := new(protocol.RedriveQueueResponse)
	for deadline := time.Now().Add(redriveTime); !total.Done && time.Now().Before(deadline); {
		step := new(protocol.RedriveQueueResponse)
		if err := v.request(v.r.Context(), req, step); err != nil {
			return v.redisplay(err, show)
		}
		addRedriveStep(total, step)
		forms.Redriven, req.Cursor = total, step.Cursor
		if step.Err != nil {
			return v.redisplay(step.Err, show)
		}
	}
	return show()
}

// missingChoice returns the form's choice for dead letters whose original has been deleted.
func (v *visit) missingChoice() protocol.Missing {
	if v.form("copy") != "" {
		return protocol.MissingCopy
	}
	return protocol.MissingKeep
}

func addRedriveStep(total, step *protocol.RedriveQueueResponse) {
	total.Redriven, total.Copied = total.Redriven+step.Redriven, total.Copied+step.Copied
	total.Missing, total.Skipped = total.Missing+step.Missing, total.Skipped+step.Skipped
	total.Compacted += step.Compacted
	total.Done = step.Done && step.Err == nil
}

// deleteQueue deletes a queue whose name was typed.
func (v *visit) deleteQueue() error {
	name := v.r.URL.Query().Get("name")
	err := error(&formError{"queue not deleted: the name you typed does not match the queue name"})
	if v.typed(name) {
		err = v.checkKeptLoss(name)
	}
	if err == nil {
		err = v.request(v.r.Context(), &protocol.DeleteQueueRequest{Queue: name}, new(protocol.DeleteQueueResponse))
	}
	if err != nil {
		return v.redisplay(err, func() error { return v.describeQueue(name, queueForms{}) })
	}
	return v.redirect("/queues?done=queue-deleted")
}

// checkKeptLoss is checkLoss for the deletion of a queue.
func (v *visit) checkKeptLoss(name string) error {
	if !v.boundsLoss() {
		return nil
	}
	q := new(protocol.DescribeQueueResponse)
	if err := v.request(v.r.Context(), &protocol.DescribeQueueRequest{Queue: name}, q); err != nil {
		return err
	}
	return v.checkLoss(sumQueue(q.Partitions, "").keptLoss())
}
