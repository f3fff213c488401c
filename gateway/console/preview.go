package console

import (
	"fmt"
	"strconv"
	"strings"

	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// A preview binds a confirmation to what the user was shown. It travels in hidden fields of the
// form. They need no signature, because the broker authorizes each request anyway.
//
// A confirmation computes Basis again. If that differs, nothing is changed and the user gets a new
// preview. Otherwise Plan is carried out, even if the same input would select something else by
// now, as "end", "-1h" and "all dead records" do.
type preview struct {
	Basis string // a fingerprint of the form's input, and of the state that the action replaces
	Plan  string // the offsets that were shown
}

var errStalePreview = &formError{"nothing was changed, because the form or the data has changed since the preview; " +
	"check the new preview, and confirm again"}

// confirmedPreview returns the preview in the submitted form, or nil if the form had none.
func (v *visit) confirmedPreview() *preview {
	if !v.r.PostForm.Has("basis") {
		return nil
	}
	return &preview{Basis: v.form("basis"), Plan: v.form("plan")}
}

// topicID tells a topic from an earlier one with its name. It returns 0 if there is no such topic.
func (v *visit) topicID(name string) id.TopicID {
	if t := v.broker.Catalog().Topic(id.Topic(name)); t != nil {
		return t.ID
	}
	return 0
}

// recreated reports whether the form was shown for another topic of this name.
func (v *visit) recreated(name string) bool {
	shown := v.form("topic-id")
	return shown != "" && shown != fmt.Sprintf("%d", v.topicID(name))
}

// errRecreated rejects such a form.
var errRecreated = &formError{"nothing was changed: the topic was created again after you opened its page"}

// resetTarget is one partition in the reset of a group or queue.
type resetTarget struct {
	topic     id.TopicID
	partition int32
	before    id.Offset
	log       position.Range
	to        *id.Offset // the new offset, in the caller's row
	activity  int64      // changes when records are consumed, even if that leads back to before
}

// resetPreview returns the preview of a reset.
func resetPreview(form resetForm, targets []resetTarget) *preview {
	basis, offsets := fmt.Appendf(nil, "%q", form), make([]string, len(targets))
	for i, t := range targets {
		basis = fmt.Appendf(basis, " %d/%d@%d,%d", t.topic, t.partition, t.before, t.activity)
		offsets[i] = strconv.FormatInt(int64(*t.to), 10)
	}
	return &preview{Basis: fingerprint(basis), Plan: strings.Join(offsets, " ")}
}

// restore sets the targets' new offsets to those that p has shown. It changes nothing and returns
// false if p is stale, or one of its offsets is no longer in the log.
func (p *preview) restore(form resetForm, targets []resetTarget) bool {
	if p.Basis != resetPreview(form, targets).Basis || strings.Count(p.Plan, " ")+1 != len(targets) {
		return false
	}
	offsets := make([]id.Offset, len(targets))
	for i, word := range strings.Split(p.Plan, " ") {
		n, err := strconv.ParseInt(word, 10, 64)
		offsets[i] = id.Offset(n)
		t := targets[i]
		if err != nil || offsets[i] != *t.to && (offsets[i] < t.log.LogStart || offsets[i] > t.log.HighWatermark) {
			return false
		}
	}
	for i, t := range targets {
		*t.to = offsets[i]
	}
	return true
}
