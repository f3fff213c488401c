package console

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// resetForm holds the fields of the form that resets offsets.
type resetForm struct {
	To         string
	Topic      string // "": all topics that the group reads
	Partitions string // comma-separated; "": all
}

// groupReset is the state of the reset form on a group's page.
type groupReset struct {
	Form    resetForm
	Targets []*lagRow // nil unless the page shows a preview or a result
	Preview *preview  // nil for a result
	Undo    []string  // for a result: the commands that undo it
}

// resetGroup resets a group's offsets if its name was typed. Otherwise it shows a preview.
func (v *visit) resetGroup() error {
	name, shown := v.r.URL.Query().Get("name"), v.confirmedPreview()
	form := resetForm{To: v.form("to"), Topic: v.r.PostFormValue("topic"), Partitions: v.form("partitions")}
	showForm := func() error { return v.describeGroup(name, groupReset{Form: form}) }
	rows, err := v.targets(name, form)
	if err != nil {
		return v.redisplay(err, showForm)
	}
	targets := make([]resetTarget, len(rows))
	for i, r := range rows {
		log := position.Range{LogStart: r.LogStart, HighWatermark: r.HighWatermark}
		targets[i] = resetTarget{v.topicID(r.Topic), r.Partition, r.Committed, log, &r.To, int64(r.When)}
	}
	switch {
	case !v.typed(name):
		if v.r.PostFormValue("typed") != "" {
			v.setFormError(&formError{"offsets not reset: the name you typed does not match the group name"})
		}
	case shown != nil && !shown.restore(form, targets):
		v.setFormError(errStalePreview)
	default:
		var partitions []protocol.GroupPartitions
		for _, r := range rows {
			partitions = append(partitions, protocol.GroupPartitions{Topic: r.Topic, Partitions: []int32{r.Partition}})
		}
		undo, err := v.readUndo(name, partitions)
		if err == nil {
			err = v.commit(name, rows)
		}
		if err != nil {
			return v.redisplay(err, showForm)
		}
		if shown == nil { // without a preview, a reload would repeat a shift
			return v.redirect(groupPath(name) + "&done=reset")
		}
		return v.describeGroup(name, groupReset{Targets: rows, Undo: undo})
	}
	return v.describeGroup(name, groupReset{Form: form, Targets: rows, Preview: resetPreview(form, targets)})
}

// targets returns the partitions that the form selects, each with its new offset.
func (v *visit) targets(group string, form resetForm) ([]*lagRow, error) {
	if form.To == "" {
		return nil, &formError{"missing reset position: enter start, end, an offset, a time such as 14:05 or -1h, " +
			"or a shift such as -100 or +100"}
	}
	_, rows, err := v.groupLag(group, nil)
	if err == nil {
		rows, err = form.selected(rows)
	}
	if err != nil {
		return nil, err
	}
	by, shifts := strings.CutPrefix(form.To, "by ")
	if strings.Trim(form.To[1:], "0123456789") == "" && (form.To[0] == '+' || form.To[0] == '-') {
		by, shifts = form.To, true
	}
	if shifts {
		return shift(rows, by)
	}
	to, err := parseResetPosition(form.To, time.Now())
	if err != nil {
		return nil, err
	}
	var resolved []id.Offset
	for _, r := range rows {
		found, err := v.offsets(r.Topic, []int32{r.Partition}, to)
		if err != nil {
			return nil, err
		}
		if found[0].Err != nil {
			return nil, found[0].Err
		}
		r.To = found[0].Offset
		resolved = append(resolved, r.To)
	}
	if err := to.CheckClamped(resolved, time.Now()); err != nil {
		return nil, &formError{err.Error()}
	}
	return rows, nil
}

// selected returns the rows of the form's topic and partitions.
func (f resetForm) selected(rows []*lagRow) ([]*lagRow, error) {
	rows = slices.DeleteFunc(rows, func(r *lagRow) bool { return f.Topic != "" && r.Topic != f.Topic })
	switch {
	case len(rows) == 0:
		return nil, &formError{"the group has no committed offsets for the selected topics"}
	case f.Partitions == "":
		return rows, nil
	case rows[0].Topic != rows[len(rows)-1].Topic:
		return nil, &formError{"to reset specific partitions, first select a topic"}
	}
	wanted := map[int32]bool{}
	for field := range strings.SplitSeq(f.Partitions, ",") {
		n, err := parsePartition(strings.TrimSpace(field), len(rows))
		if err != nil {
			return nil, err
		}
		wanted[n] = true
	}
	return slices.DeleteFunc(rows, func(r *lagRow) bool { return !wanted[r.Partition] }), nil
}

// shift moves each committed offset within its partition. It leaves out partitions without one.
func shift(rows []*lagRow, by string) ([]*lagRow, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(by), 10, 64)
	if err != nil {
		return nil, &formError{"invalid shift: must be a number of records, such as -100 or +100"}
	}
	rows = slices.DeleteFunc(rows, func(r *lagRow) bool { return r.Committed == protocol.NoOffset })
	if len(rows) == 0 {
		return nil, &formError{"the selected partitions have no committed offset to shift"}
	}
	for _, r := range rows {
		if r.HighWatermark == protocol.NoOffset {
			return nil, &formError{fmt.Sprintf("offsets not reset: topic %s partition %d is unavailable",
				r.Topic, r.Partition)}
		}
		r.To = position.Range{LogStart: r.LogStart, HighWatermark: r.HighWatermark}.Shift(r.Committed, n)
	}
	return rows, nil
}

// commit sets the offsets of a group that has no members.
func (v *visit) commit(group string, rows []*lagRow) error {
	req, resp := &protocol.CommitOffsetsRequest{Group: group, Epoch: -1}, new(protocol.CommitOffsetsResponse)
	for _, r := range rows {
		req.Offsets = append(req.Offsets, protocol.OffsetCommit{Topic: r.Topic, Partition: r.Partition, Offset: r.To})
	}
	if err := v.request(v.r.Context(), req, resp); err != nil {
		return err
	}
	for _, o := range resp.Offsets {
		if o.Err != nil {
			return o.Err
		}
	}
	return nil
}
