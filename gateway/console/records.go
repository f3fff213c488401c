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

	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/gateway/tools/recordfilter"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// recordsPage is the search form. Matching records are streamed below it.
type recordsPage struct {
	Topic, Path                  string
	Partitions                   []int32
	Partition, From, Until, Sort string
	Conditions                   []condition // plus an empty one to fill in
	Caveats                      []string    // about input that may not do what was intended
	Expression                   string
	Operators                    []operator
	Follows                      bool
	MayWrite                     bool
	Decodes                      bool     // the registry may have schemas
	Blocked                      *heldRow // the oldest transaction that hides records of the chosen partitions, or nil

	topicID id.TopicID

	// The parsed form, if it is valid.
	valid       bool
	from, until position.Position
	filter      *recordfilter.Filter // may be nil
}

// searchFooter is the summary below the records.
type searchFooter struct {
	Found      int
	Read, Left int64
	Searched   bool
	ByIndex    bool   // the records were read through the index by key
	Why        string // why the search stopped early
	Further    string // the URL that continues the search; "" if nothing is left
	Newest     bool
	Unordered  bool     // the rest of the search may have matches that precede some of these
	Sparse     bool     // Read and Left count offsets, of which some have no record
	Errors     []string // partitions that could not be read
	Undecoded  tally
	Warning    string // about the filter
}

// Limits of one page of records.
const (
	recordsShown     = 50
	hitsShown        = 200
	maxSearchBytes   = 256 << 20 // bytes of batches
	searchTimeout    = 20 * time.Second
	progressInterval = 500 * time.Millisecond
)

// records shows a topic's records. It sends the form immediately, and then streams the results.
// Closing the page cancels the search.
func (v *visit) records() error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	p, s, failures, err := v.prepareSearch(v.r.URL.Query(), false)
	if err != nil {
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
	if err := v.show("records", &pageData{Title: p.Topic + " records", Section: "topics", Command: p.command(), Data: p}); err != nil {
		return err
	}
	if err := send(v.w, ""); err != nil { // the form is usable during the search
		return err
	}
	switch {
	case v.problem != "":
		return v.sendFragment("records-end", &searchFooter{Why: "problem"})
	case p.Follows:
		return v.follow(s, p)
	}
	return v.find(s, failures)
}

// prepareSearch returns the form and the search that a query describes, and a message for each
// partition that cannot be read. It reports invalid input in v.problem. For exact, see search.
func (v *visit) prepareSearch(query url.Values, exact bool) (p *recordsPage, s *search, failures []string, err error) {
	t, err := v.describeTopic(v.r.PathValue("topic"))
	if err != nil {
		return nil, nil, nil, err
	}
	p = &recordsPage{
		Topic: t.Topic, Path: topicPath(t.Topic), Operators: operators, Partition: query.Get("partition"), From: query.Get("from"), Until: query.Get("until"),
		Sort: cmp.Or(query.Get("sort"), "newest"), Follows: query.Get("follow") != "",
		MayWrite: !internal(t.TopicID) && v.rightsOn(catalog.ResourceTopic, t.Topic).Write, topicID: t.TopicID,
	}
	for i := range t.Partitions {
		p.Partitions = append(p.Partitions, int32(i))
	}
	p.Blocked = oldestHeld(t, p.Partition)
	s = &search{topic: t.Topic, newest: p.Sort == "newest" || p.Follows, pace: v.pace, compacted: t.Compacted}
	s.mayWrite, s.decoder, p.Decodes = p.MayWrite, v.newDecoder(), v.checkRegistry() == nil
	v.registry.turn = s.pace // the search decodes only during its turn
	if s.exact = exact; exact {
		s.topicID = t.TopicID
	}
	s.sparse = compactionOf(t) != nil || v.usesTransactions()
	if err = p.parse(query, time.Now()); err == nil {
		s.filter = p.filter
		failures, err = v.resolveRanges(s, p, query.Get("left"))
	}
	if err == nil && p.Follows && len(s.left) > maxPartitionsPerRequest {
		err = tooManyToFollow(len(p.Partitions))
	}
	if err != nil && !v.setFormError(err) {
		return nil, nil, nil, err
	}
	p.valid = err == nil
	return p, s, failures, nil
}

// parse reads the form's filter and range.
func (p *recordsPage) parse(query url.Values, now time.Time) (err error) {
	conditions := readConditions(query)
	p.Conditions = append(conditions, blankCondition)[:min(len(conditions)+1, maxConditions)]
	for i, c := range conditions {
		if caveat := c.caveat(); caveat != "" {
			p.Caveats = append(p.Caveats, fmt.Sprintf("Filter %d %s", i+1, caveat))
		}
	}
	p.Expression = strings.TrimSpace(query.Get("filter"))
	if p.filter, err = buildFilter(conditions, p.Expression); err != nil {
		return err
	}
	if p.Follows {
		if p.From+p.Until != "" {
			p.Caveats = append(p.Caveats, "A live tail shows only new records, and ignores From and Until.")
		}
		p.from.Kind, p.until.Kind = position.End, position.End
		return nil
	}
	if p.from, err = parsePosition(p.From, position.Start, now); err == nil {
		p.until, err = parsePosition(p.Until, position.End, now)
	}
	return err
}

// resolveRanges determines the offsets to read in each partition. It returns an error message for
// each partition that cannot be read.
func (v *visit) resolveRanges(s *search, p *recordsPage, left string) (failures []string, err error) {
	if left != "" {
		s.left, err = readLeft(left)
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
	begins, err := v.offsets(p.Topic, numbers, p.from)
	if err != nil {
		return nil, err
	}
	ends, err := v.offsets(p.Topic, numbers, p.until)
	if err != nil {
		return nil, err
	}
	for i, number := range numbers {
		if e := cmp.Or(begins[i].Err, ends[i].Err); e != nil {
			failures = append(failures, e.Message)
			continue
		}
		if s.exact {
			if err := v.checkBounds(s, p, &begins[i], &ends[i]); err != nil {
				failures = append(failures, fmt.Sprintf("partition %d cannot be read: %v", number, err))
				continue
			}
		}
		s.left = append(s.left, offsetRange{Partition: number, From: begins[i].Offset, Until: max(begins[i].Offset, ends[i].Offset)})
	}
	if p.from.Kind == position.Offset && len(failures) == 0 { // the CLI refuses an offset that is out of range
		byStart := func(a, b offsetRange) int { return cmp.Compare(a.From, b.From) }
		lowest, highest := slices.MinFunc(s.left, byStart).From, slices.MaxFunc(s.left, byStart).From
		p.from.Offset = min(max(p.from.Offset, lowest), highest)
	}
	return failures, nil
}

// offsets resolves a position in some partitions of a topic.
func (v *visit) offsets(topic string, numbers []int32, at position.Position) ([]protocol.ListedOffset, error) {
	var all []protocol.ListedOffset
	for part := range slices.Chunk(numbers, maxPartitionsPerRequest) {
		req, resp := &protocol.ListOffsetsRequest{}, new(protocol.ListOffsetsResponse)
		for _, n := range part {
			req.Partitions = append(req.Partitions, at.Lookup(topic, n))
		}
		if err := v.request(v.r.Context(), req, resp); err != nil {
			return nil, err
		}
		all = append(all, resp.Partitions...)
	}
	if at.Kind == position.Offset {
		for i, p := range all {
			all[i].Offset = position.Range{LogStart: p.LogStart, HighWatermark: p.HighWatermark}.Resolve(at, p.Offset)
		}
	}
	return all, nil
}

// sendFragment renders a template and sends it immediately, as the next part of the page.
func (v *visit) sendFragment(name string, data any) error {
	var part bytes.Buffer
	if err := templates.ExecuteTemplate(&part, name, data); err != nil {
		return err
	}
	return send(v.w, part.String())
}

// find streams a search's results until it has enough, reaches a limit, or the browser disconnects.
func (v *visit) find(s *search, failures []string) error {
	ctx, cancel := context.WithTimeout(v.r.Context(), searchTimeout)
	defer cancel()
	end := &searchFooter{Searched: s.filter != nil, Newest: s.newest, Sparse: s.sparse}
	var err error
	if s.filter == nil {
		var rows []*row
		if rows, err = s.first(ctx, v.conversation, recordsShown); err == nil {
			end.Found, err = len(rows), v.sendFragment("rows", rows)
		}
	} else {
		v.useIndex(ctx, s)
		err = v.filter(ctx, s, end)
		end.ByIndex = s.key != nil
	}
	if v.r.Context().Err() != nil {
		return nil // the browser has disconnected
	}
	if errors.Is(err, context.DeadlineExceeded) {
		end.Why, err = "time", nil
	}
	end.Read, end.Left, end.Errors = s.read, s.total(), slices.Concat(failures, s.damaged)
	end.Undecoded, end.Warning = s.decoder.undecoded, s.filter.Warning()
	if err != nil {
		end.Errors = append(end.Errors, err.Error())
	}
	if left := writeLeft(s.left); left != "" {
		query := v.r.URL.Query()
		query.Set("left", left)
		end.Further = v.r.URL.Path + "?" + query.Encode()
	}
	return v.sendFragment("records-end", end)
}

// filter runs a filtered search. It sends the matches in the order of their timestamps, and reports
// progress periodically. At a limit, it also sends those that other partitions could still precede.
func (v *visit) filter(ctx context.Context, s *search, end *searchFooter) error {
	m, total, lastProgress := newMerge(s), s.total(), time.Now()
	defer func() {
		m.putBack()
		s.read = total - s.total()
	}()
	sendRows := func(rows []*row) error {
		if end.Found += len(rows); len(rows) == 0 {
			return nil
		}
		return v.sendFragment("rows", rows)
	}
	for {
		rows, next := m.take(hitsShown - end.Found)
		if err := sendRows(rows); err != nil || next < 0 {
			return err
		}
		var err error
		switch {
		case ctx.Err() != nil:
			end.Why = "time"
		case s.bytes >= maxSearchBytes:
			end.Why = "bytes"
		default:
			err = m.scan(ctx, v.conversation, next, hitsShown-end.Found)
		}
		if err != nil || end.Why != "" {
			rows = m.takeFound(hitsShown - end.Found)
			end.Unordered = len(rows) > 0
			return cmp.Or(sendRows(rows), err)
		}
		if now := time.Now(); now.Sub(lastProgress) > progressInterval {
			lastProgress = now
			if err := v.sendFragment("progress", &searchFooter{Found: end.Found, Read: s.read, Left: total, Sparse: s.sparse}); err != nil {
				return err
			}
		}
	}
}
