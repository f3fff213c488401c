package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"troupe/cmd/troupe/internal/position"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// recordsPage is the form by which records are looked for. The records follow it, as they are found.
type recordsPage struct {
	Topic, Path                  string
	Partitions                   []int32
	Partition, From, Until, Sort string
	Conditions                   []condition // and an empty one, for the next
	Operators                    []operator
	Follows                      bool
	Searches                     bool // there are conditions
	MayWrite                     bool
	Blocked                      *heldRow // the oldest transaction that hides records of the chosen partitions, or nil
}

// ending is what stands below the records.
type ending struct {
	Found      int
	Read, Left int64
	Searched   bool
	Why        string // a search ended before it had read everything
	Further    string // the address that goes on; "" where nothing is left
	Newest     bool
	Sparse     bool     // Read and Left count offsets, of which some have no record
	Refused    []string // partitions that could not be read
}

// Bounds of one page of records.
const (
	recordsShown = 50
	hitsShown    = 200
	mostRead     = 256 << 20 // bytes of batches
	longestTime  = 20 * time.Second
	tellEvery    = 500 * time.Millisecond
)

// records shows records of a topic: it sends the form at once, and then what is found. Whoever closes the page ends the search.
func (v *visit) records() error {
	if _, err := v.seen(); err != nil {
		return err
	}
	t, err := v.describeTopic(v.r.PathValue("topic"))
	if err != nil {
		return err
	}
	query := v.r.URL.Query()
	p := &recordsPage{
		Topic: t.Topic, Path: topicPath(t.Topic), Operators: operators, Partition: query.Get("partition"), From: query.Get("from"), Until: query.Get("until"),
		Sort: cmp.Or(query.Get("sort"), "newest"), Follows: query.Get("follow") != "",
		MayWrite: !internal(t.TopicID) && v.rightsOn(catalog.ResourceTopic, t.Topic).Write,
	}
	for i := range t.Partitions {
		p.Partitions = append(p.Partitions, int32(i))
	}
	p.Blocked = oldestHeld(t, p.Partition)
	s := &search{topic: t.Topic, newest: p.Sort == "newest" || p.Follows, pace: v.pace, compacted: t.Compacted}
	s.sparse = compactionOf(t) != nil || v.usesTransactions()
	s.conditions, err = readConditions(query)
	p.Conditions, p.Searches = append(slices.Clone(s.conditions), condition{Field: "value"})[:min(len(s.conditions)+1, mostConditions)], len(s.conditions) > 0
	var refused []string
	if err == nil {
		refused, err = v.begin(s, p, query.Get("left"))
	}
	if err == nil && p.Follows && len(s.left) > mostAskedAtOnce {
		err = &formError{fmt.Sprintf("live tail supports at most %d partitions, but the topic has %d; select a "+
			"single partition",
			mostAskedAtOnce, len(p.Partitions))}
	}
	if err != nil && !v.mend(err) {
		return err
	}
	slots, what := v.scans, "searches are running"
	if p.Follows {
		slots, what = v.streams, "live pages are open"
	}
	v.release()
	if err := v.acquire(slots, what); err != nil {
		return err
	}
	defer func() { <-slots }()
	unbuffered(v.w)
	if err := v.show("records", &shown{Title: t.Topic + " records", Section: "topics", Command: p.command(), Data: p}); err != nil {
		return err
	}
	if err := send(v.w, ""); err != nil { // the form can be used while records are looked for
		return err
	}
	switch {
	case v.problem != "":
		return v.add("records-end", &ending{Why: "problem"})
	case p.Follows:
		return v.follow(s)
	}
	return v.find(s, refused)
}

// command is what does about the same in a shell.
func (p *recordsPage) command() string {
	words := []string{"consume", shell(p.Topic)}
	if p.Partition != "" {
		words = append(words, "--partition", shell(p.Partition))
	}
	switch {
	case p.Follows:
		words = append(words, "--from end")
	default:
		words = append(words, "--from", shell(cmp.Or(strings.TrimSpace(p.From), "start")), "--until end")
	}
	return strings.Join(words, " ")
}

// readConditions reads the conditions of an address: field, is and what, as often as there are conditions. One without a value that needs one
// is the empty one of the form.
func readConditions(query url.Values) ([]condition, error) {
	var all []condition
	fields, compared, values := query["field"], query["is"], query["what"]
	for i := range min(len(fields), len(compared), len(values)) {
		c := condition{strings.TrimSpace(fields[i]), compared[i], values[i]}
		if c.Field == "" || c.Value == "" && c.Operator != "there" && c.Operator != "away" {
			continue
		}
		if err := c.check(); err != nil {
			return all, err
		}
		all = append(all, c)
	}
	if len(all) > mostConditions {
		return all[:mostConditions], &formError{fmt.Sprintf("too many filters: the limit is %d", mostConditions)}
	}
	return all, nil
}

// begin finds out which stretches of which partitions are to be read. Those that cannot be are told.
func (v *visit) begin(s *search, p *recordsPage, left string) (refused []string, err error) {
	if left != "" {
		s.left, err = readLeft(left)
		return nil, err
	}
	from, err := parsePosition(p.From, position.Start, time.Now())
	if err != nil {
		return nil, err
	}
	until, err := parsePosition(p.Until, position.End, time.Now())
	if err != nil {
		return nil, err
	}
	numbers := p.Partitions
	if p.Partition != "" {
		n, err := parsePartition(p.Partition, len(p.Partitions))
		if err != nil {
			return nil, err
		}
		numbers = []int32{n}
	}
	begins, err := v.offsets(p.Topic, numbers, from)
	if err != nil {
		return nil, err
	}
	ends, err := v.offsets(p.Topic, numbers, until)
	if err != nil {
		return nil, err
	}
	for i, number := range numbers {
		if e := cmp.Or(begins[i].Err, ends[i].Err); e != nil {
			refused = append(refused, e.Message)
			continue
		}
		s.left = append(s.left, stretch{Partition: number, From: begins[i].Offset, Until: max(begins[i].Offset, ends[i].Offset)})
	}
	return refused, nil
}

// offsets finds a place in partitions of a topic.
func (v *visit) offsets(topic string, numbers []int32, at position.Position) ([]protocol.ListedOffset, error) {
	var all []protocol.ListedOffset
	for part := range slices.Chunk(numbers, mostAskedAtOnce) {
		request, answer := &protocol.ListOffsetsRequest{}, new(protocol.ListOffsetsResponse)
		for _, n := range part {
			request.Partitions = append(request.Partitions, at.Lookup(topic, n))
		}
		if err := v.ask(v.r.Context(), request, answer); err != nil {
			return nil, err
		}
		all = append(all, answer.Partitions...)
	}
	if at.Kind == position.Offset {
		for i, p := range all {
			all[i].Offset = position.Range{LogStart: p.LogStart, HighWatermark: p.HighWatermark}.Resolve(at, p.Offset)
		}
	}
	return all, nil
}

// add sends another part of the page at once.
func (v *visit) add(name string, data any) error {
	var part bytes.Buffer
	if err := templates.ExecuteTemplate(&part, name, data); err != nil {
		return err
	}
	return send(v.w, part.String())
}

// find sends what a search finds until it has enough, has read as much as it may, or the browser is gone.
func (v *visit) find(s *search, refused []string) error {
	ctx, cancel := context.WithTimeout(v.r.Context(), longestTime)
	defer cancel()
	total, found, why := s.total(), 0, ""
	var err error
	if len(s.conditions) == 0 {
		var rows []*row
		if rows, err = s.first(ctx, v.conversation, recordsShown); err == nil {
			found, err = len(rows), v.add("rows", rows)
		}
	} else {
		found, why, err = v.sift(ctx, s, total)
	}
	if v.r.Context().Err() != nil {
		return nil // nobody reads it
	}
	if errors.Is(err, context.DeadlineExceeded) {
		why, err = "time", nil
	}
	end := &ending{Found: found, Read: s.read, Left: s.total(), Searched: len(s.conditions) > 0, Why: why, Newest: s.newest, Sparse: s.sparse, Refused: slices.Concat(refused, s.damaged)}
	if err != nil {
		end.Refused = append(end.Refused, err.Error())
	}
	if left := writeLeft(s.left); left != "" {
		query := v.r.URL.Query()
		query.Set("left", left)
		end.Further = v.r.URL.Path + "?" + query.Encode()
	}
	return v.add("records-end", end)
}

// sift searches by conditions, one piece of each partition after the other, and tells now and then how far it is.
func (v *visit) sift(ctx context.Context, s *search, total int64) (found int, why string, err error) {
	told := time.Now()
	for ctx.Err() == nil {
		before := s.total()
		for at := range s.left {
			if s.left[at].From >= s.left[at].Until {
				continue
			}
			rows, err := s.window(ctx, v.conversation, at, hitsShown-found)
			if err != nil {
				return found, "", err
			}
			if found += len(rows); len(rows) > 0 {
				err = v.add("rows", rows)
			}
			if now := time.Now(); err == nil && now.Sub(told) > tellEvery {
				err, told = v.add("progress", &ending{Found: found, Read: s.read, Left: total, Sparse: s.sparse}), now
			}
			switch {
			case err != nil:
				return found, "", err
			case found >= hitsShown:
				return found, "found", nil
			case s.bytes >= mostRead:
				return found, "bytes", nil
			}
		}
		if before == 0 {
			return found, "", nil
		}
	}
	return found, "time", nil
}
