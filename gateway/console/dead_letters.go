package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Limits of a list of dead letters.
const (
	lettersShown = 50
	// letterListTime is the time after which a list ends early, with a link that continues it.
	letterListTime = 2 * time.Second
)

// letterTable lists dead letters that no redrive has covered.
type letterTable struct {
	Rows        []letterRow
	Selectable  bool   // rows have a checkbox
	Outcomes    bool   // rows say what a redrive would do
	Decoded     bool   // some row was decoded with a schema
	First, Next string // URLs of other pages; "" if there is none
	Problem     string // why the list is missing or incomplete
}

type letterRow struct {
	protocol.DeadLetter
	Record    *row   // the copy in the dead-letter topic, or the original if the queue keeps it
	TopicPath string // of Record
}

// Ref identifies the letter in a form.
func (r letterRow) Ref() string { return keptPrefix(r.LetterTopicID) + r.Record.ID() }

// keptPrefix returns what precedes the position of a record that the queue keeps: its topic's ID and a dot.
// It is empty for the dead-letter topic.
func keptPrefix(topic id.TopicID) string {
	if topic == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(topic), 10) + "."
}

// cutKeptPrefix is the inverse of keptPrefix. It leaves an invalid prefix in the rest.
func cutKeptPrefix(text string) (topic id.TopicID, rest string) {
	prefix, rest, found := strings.Cut(text, ".")
	n, err := strconv.ParseUint(prefix, 10, 64)
	if !found || err != nil {
		return 0, text
	}
	return id.TopicID(n), rest
}

// outcomeLabels say what a redrive would do with a dead letter.
var outcomeLabels = map[protocol.RedriveOutcome]state{
	protocol.RedriveOriginal:  {Sign: "good", Word: "retry the original"},
	protocol.RedriveCopy:      {Sign: "good", Word: "produce a copy"},
	protocol.RedriveMissing:   {Sign: "warn", Word: "keep: the original is deleted"},
	protocol.RedriveCompacted: {Sign: "warn", Word: "keep: the original is deleted, and its topic is compacted"},
	protocol.RedriveSkip:      {Sign: "off", Word: "skip: the original is unfinished, or not in this queue"},
	protocol.RedriveUnknown:   {Sign: "bad", Word: "unknown"},
}

// Effect returns what a redrive would do with the letter.
func (r letterRow) Effect() state { return outcomeLabels[r.Outcome] }

// listLetters repeats req until it has lettersShown letters, there are no more, or the time is up.
// It returns the cursor for the rest, which is empty if there is none.
func (v *visit) listLetters(t *letterTable, req *protocol.ListDeadLettersRequest, limit time.Duration) ([]protocol.RedriveRange, error) {
	req.ValueBytes = partBytes
	decoder := v.newDecoder()
	for deadline := time.Now().Add(limit); ; {
		req.Limit = int32(lettersShown - len(t.Rows))
		resp := new(protocol.ListDeadLettersResponse)
		if err := v.request(v.r.Context(), req, resp); err != nil {
			return nil, err
		}
		req.Cursor = resp.Cursor
		for _, l := range resp.Letters {
			topic := cmp.Or(resp.DeadLetterTopic, l.Topic)
			shown := v.letterCopy(topic, &l, decoder, deadline)
			t.Rows = append(t.Rows, letterRow{l, shown, topicPath(topic)})
			t.Decoded = t.Decoded || shown.Key.Schema != nil || shown.Value.Schema != nil
		}
		switch {
		case resp.Done:
			return nil, nil
		case len(t.Rows) >= lettersShown || time.Now().After(deadline):
			return resp.Cursor, nil
		}
	}
}

// letterCopy prepares the start of a dead letter's key and value for display. Until the deadline, it
// decodes them with their schemas.
func (v *visit) letterCopy(topic string, l *protocol.DeadLetter, decoder *recordDecoder, deadline time.Time) *row {
	field := func(prefix []byte, size int32) []byte {
		if size < 0 {
			return nil
		}
		return append([]byte{}, prefix...)
	}
	r := &batch.Record{Offset: l.LetterOffset, Key: field(l.Key, l.KeySize), Value: field(l.Value, l.ValueSize)}
	shown := rowOf(l.LetterPartition, &decodedRecord{Record: r}, partBytes, false)
	r.Headers = []batch.RecordHeader{
		{Key: schemaclient.Key.Header(), Value: l.KeySchema}, {Key: schemaclient.Value.Header(), Value: l.ValueSchema},
	}
	named := namesSchema(r, schemaclient.Key) || namesSchema(r, schemaclient.Value)
	if !named || v.checkRegistry() != nil || time.Now().After(deadline) {
		return shown
	}
	if int(l.KeySize) > len(l.Key) || int(l.ValueSize) > len(l.Value) {
		var err error
		if _, r, err = v.fetchRecord(topic, shown.ID()); err != nil {
			return shown
		}
	}
	ctx, cancel := context.WithDeadline(v.r.Context(), deadline)
	defer cancel()
	_ = v.withSchemaTurn(ctx, func() error { // without a turn, the row stays bytes
		shown = rowOf(l.LetterPartition, &decodedRecord{Record: r, decoder: decoder}, partBytes, false)
		return nil
	})
	return shown
}

// pendingLetters returns the page of a queue's dead letters that the URL selects.
func (v *visit) pendingLetters(queue string, selectable bool) (*letterTable, error) {
	t, req := &letterTable{Selectable: selectable}, &protocol.ListDeadLettersRequest{Queue: queue}
	if from := v.r.URL.Query().Get("letters"); from != "" {
		t.First = queuePath(queue) + "#dead"
		var err error
		if req.Cursor, err = readCursor(from); err != nil {
			t.Problem = "invalid position in the URL"
			return t, nil
		}
	}
	cursor, err := v.listLetters(t, req, letterListTime)
	if brokerErr := (*protocol.Error)(nil); errors.As(err, &brokerErr) {
		t.Problem, err = brokerErr.Message, nil
	}
	if left := writeCursor(cursor); left != "" {
		t.Next = queuePath(queue) + "&" + url.Values{"letters": {left}}.Encode() + "#dead"
	}
	return t, err
}

// writeCursor encodes ranges of dead letters for a URL or a form.
func writeCursor(cursor []protocol.RedriveRange) string {
	var words []string
	for _, r := range cursor {
		if word := writeLeft([]offsetRange{{Partition: r.Partition, From: r.Next, Until: r.End}}); word != "" {
			words = append(words, keptPrefix(r.TopicID)+word)
		}
	}
	return strings.Join(words, ",")
}

// readCursor is the inverse of writeCursor. It rejects an empty cursor, which would select all.
func readCursor(text string) (cursor []protocol.RedriveRange, err error) {
	for word := range strings.SplitSeq(text, ",") {
		topic, rest := cutKeptPrefix(word)
		ranges, err := readLeft(rest)
		if err != nil {
			return nil, err
		}
		r := ranges[0]
		cursor = append(cursor, protocol.RedriveRange{TopicID: topic, Partition: r.Partition, Next: r.From, End: r.Until})
	}
	return cursor, nil
}

// redrivePreviewPage is the dry run of a redrive of chosen dead letters.
type redrivePreviewPage struct {
	letterTable
	Queue, QueuePath, Action string
	Copy                     string // the form's choice for deleted originals
	Unlisted                 int    // chosen letters that are not listed
	Preview                  *preview
}

// redriveLetters previews, redrives or discards the dead letters that the form selects.
func (v *visit) redriveLetters() error {
	name := v.r.URL.Query().Get("name")
	var forms queueForms
	show := func() error { return v.describeQueue(name, forms) }
	chosen, err := parseLetters(v.r.PostForm["letter"])
	if err != nil {
		return v.redisplay(err, show)
	}
	req := &protocol.RedriveLettersRequest{Queue: name, Missing: v.missingChoice(), Cursor: protocol.LetterRanges(chosen)}
	switch v.form("step") {
	case "redrive":
	case "discard":
		if req.Discard = true; !v.typed(name) {
			v.setFormError(&formError{"nothing was discarded: the name you typed does not match the queue name"})
			return v.previewLetters(req, len(chosen))
		}
	default:
		return v.previewLetters(req, len(chosen))
	}
	if shown := v.confirmedPreview(); shown != nil {
		now, err := v.forecastRedrive(name, req.Cursor, recountTime)
		if err != nil {
			return v.redisplay(err, show)
		}
		if !now.Done || now.Preview.Basis != shown.Basis {
			v.setFormError(errStalePreview)
			return v.previewLetters(req, len(chosen))
		}
	}
	total := new(protocol.RedriveLettersResponse)
	for deadline := time.Now().Add(redriveTime); !total.Done && time.Now().Before(deadline); {
		step := new(protocol.RedriveLettersResponse)
		if err := v.request(v.r.Context(), req, step); err != nil {
			return v.redisplay(err, show)
		}
		addRedriveStep(&total.RedriveQueueResponse, &step.RedriveQueueResponse)
		total.Discarded, req.Cursor = total.Discarded+step.Discarded, step.Cursor
		forms.Redriven, forms.Discarded, forms.Discards = &total.RedriveQueueResponse, total.Discarded, req.Discard
		if step.Err != nil {
			return v.redisplay(step.Err, show)
		}
	}
	return show()
}

// parseLetters parses the positions of dead letters, in the format of letterRow.Ref.
func parseLetters(refs []string) ([]protocol.DeadLetter, error) {
	refs = slices.Compact(slices.Sorted(slices.Values(refs)))
	if len(refs) == 0 || len(refs) > lettersShown {
		return nil, &formError{fmt.Sprintf("nothing was redriven: select 1 to %d dead records", lettersShown)}
	}
	letters := make([]protocol.DeadLetter, len(refs))
	for i, ref := range refs {
		var ok bool
		letters[i].LetterTopicID, ref = cutKeptPrefix(ref)
		if letters[i].LetterPartition, letters[i].LetterOffset, ok = parseRecordID(ref); !ok {
			return nil, &formError{"nothing was redriven: the selection is invalid; reload the page"}
		}
	}
	return letters, nil
}

// previewLetters shows what req would do, without changing anything.
func (v *visit) previewLetters(req *protocol.RedriveLettersRequest, chosen int) error {
	p := &redrivePreviewPage{
		letterTable: letterTable{Outcomes: true}, Queue: req.Queue, QueuePath: queuePath(req.Queue),
		Action: pathWithName("/queue/letters", req.Queue), Copy: v.form("copy"),
	}
	list := &protocol.ListDeadLettersRequest{Queue: req.Queue, Missing: req.Missing, Cursor: req.Cursor}
	if _, err := v.listLetters(&p.letterTable, list, redriveTime); err != nil {
		return v.redisplay(err, func() error { return v.describeQueue(req.Queue, queueForms{}) })
	}
	basis := newLetterBasis(req.Missing)
	for i := range p.Rows {
		basis.add(&p.Rows[i].DeadLetter)
	}
	p.Unlisted, p.Preview = chosen-len(p.Rows), &preview{Basis: basis.String()}
	command := []string{"queue redrive", shell(req.Queue), "--dry-run"}
	if req.Missing == protocol.MissingCopy {
		command = append(command, "--copy")
	}
	for _, r := range p.Rows {
		command = append(command, "--record", shell(fmt.Sprintf("%s/%d@%d", r.Topic, r.Partition, r.Offset)))
	}
	page := &pageData{Title: "Redrive preview", Section: "queues", Data: p}
	if len(p.Rows) > 0 { // without --record, the command would cover all dead letters
		page.Command = strings.Join(command, " ")
	}
	return v.show("redrive-preview", page)
}
