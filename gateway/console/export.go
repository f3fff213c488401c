package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/gateway/tools/recordjson"
	"troupe/gateway/tools/schemaclient"
)

// exportLimits bound one export. It is built in memory, so that it is known to be complete before
// the download starts.
type exportLimits struct {
	records   int
	fileBytes int   // exceeded by at most one record
	scanBytes int64 // of batches
	timeout   time.Duration
}

var defaultExportLimits = exportLimits{
	records: 100_000, fileBytes: 32 << 20, scanBytes: maxSearchBytes, timeout: searchTimeout,
}

// exportChunk is how much of a file a browser must accept within writeTimeout.
const exportChunk = 64 << 10

// exportFile collects the matching records of a search as JSON lines.
type exportFile struct {
	exportLimits
	topic string
	raw   bool // keys and values are written as stored
	lines []byte
	count int
}

// add appends a record, and reports whether the file is full.
func (f *exportFile) add(partition int32, r *decodedRecord) (full bool) {
	var parts [2]*recordjson.Decoded
	for _, part := range []schemaclient.Part{schemaclient.Value, schemaclient.Key} {
		if !f.raw && r.part(part).JSON != nil {
			parts[part] = (*recordjson.Decoded)(&r.part(part).Decoded)
		}
	}
	f.lines = recordjson.AppendDecoded(f.lines, &client.Record{
		Topic: f.topic, Partition: partition, Offset: r.Offset, Timestamp: time.UnixMilli(int64(r.Timestamp)),
		Key: r.Key, Value: r.Value, Headers: r.Headers,
	}, parts[schemaclient.Key], parts[schemaclient.Value])
	f.count++
	return f.count >= f.records || len(f.lines) >= f.fileBytes
}

// fill runs a search, one partition after another. It returns the limit that stopped it, or "".
func (f *exportFile) fill(ctx context.Context, c *conversation, s *search) (limit string, err error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	s.collect = f.add
	for at := range s.left {
		for s.left[at].From < s.left[at].Until {
			switch {
			case f.count >= f.records:
				return plural(f.records, "record"), nil
			case len(f.lines) >= f.fileBytes:
				return size(int64(f.fileBytes)), nil
			case s.bytes >= f.scanBytes:
				return size(f.scanBytes) + " scanned", nil
			}
			length, count := len(f.lines), f.count
			if _, err := s.window(ctx, c, at, 0); err != nil {
				f.lines, f.count = f.lines[:length], count // the window stays in s.left
				if errors.Is(err, context.DeadlineExceeded) {
					return span(f.timeout), nil
				}
				return "", err
			}
		}
	}
	return "", nil
}

// exportPage explains why an export is incomplete, and offers it in parts.
type exportPage struct {
	Topic, Path    string
	Records, Bytes int
	Limit          string // that was reached, or ""
	Left           int64  // offsets that were not scanned
	Errors         []string
	Download, Rest string // URLs; "" if there is nothing to get
	Search         string // URL
}

// export sends the records that match a search as a file of JSON lines, in offset order within each
// partition. If the file would be incomplete, it shows a page with links to this part and the next.
func (v *visit) export() error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	query := v.r.URL.Query()
	query.Set("sort", "oldest")
	query.Del("follow")
	form, s, failures, err := v.prepareSearch(query, true)
	if err != nil {
		return err
	}
	if v.problem != "" {
		v.fail(v.status, "Nothing exported", v.problem)
		return nil
	}
	topicID := fmt.Sprintf("%d", s.topicID)
	if query.Has("topic-id") && query.Get("topic-id") != topicID {
		v.fail(http.StatusGone, "Nothing exported", "the topic was created again after this export began; start a new export")
		return nil
	}
	query.Set("topic-id", topicID)
	v.release()
	if err := v.acquire(v.scans, "searches are running"); err != nil {
		return err
	}
	defer func() { <-v.scans }()

	f, isPart := &exportFile{exportLimits: v.exportLimits, topic: s.topic, raw: query.Has("raw")}, query.Has("part")
	form.Decodes = form.Decodes && !f.raw
	if isPart { // these offsets were scanned within the limits once, so allow for a slower run
		f.timeout, f.scanBytes = 3*f.timeout, 2*f.scanBytes
	}
	scanned := slices.Clone(s.left)
	limit, err := f.fill(v.r.Context(), v.conversation, s)
	if v.r.Context().Err() != nil {
		return nil // the browser has disconnected
	}
	// A part is downloaded from the page that listed what it lacks. That holds only while it has the same records.
	offered, _ := strconv.Atoi(query.Get("part"))
	if changed := isPart && f.count != offered; changed || !isPart {
		failures = slices.Concat(failures, s.damaged, skippedMessage(s.decoder.skipped))
		if changed && limit == "" && err == nil {
			failures = append(failures, "this part had "+plural(offered, "record")+" when it was offered")
		}
	}
	if err != nil {
		failures = append(failures, err.Error())
	}
	if limit == "" && len(failures) == 0 {
		v.sendExport(f, isPart, scanned)
		return nil
	}
	for i := range scanned {
		scanned[i].Until = s.left[i].From
	}
	p := &exportPage{
		Topic: s.topic, Path: form.Path, Records: f.count, Bytes: len(f.lines), Limit: limit, Left: s.total(),
		Errors: failures, Rest: exportLink(form.Path, query, s.left, 0),
	}
	if f.count > 0 {
		p.Download = exportLink(form.Path, query, scanned, f.count)
	}
	return v.showExport(p, form, query)
}

func (v *visit) showExport(p *exportPage, form *recordsPage, query url.Values) error {
	for _, name := range []string{"left", "part", "raw", "topic-id"} {
		query.Del(name)
	}
	p.Search = form.Path + "/records?" + query.Encode()
	return v.show("export", &pageData{
		Title: "Export of " + p.Topic, Section: "topics", Command: form.command() + " --format json", Data: p,
	})
}

// checkBounds notes the records that were asked for, but lie outside the offsets that a partition's bounds have
// resolved to. It moves begin to the start of a gap that a lookup by time has passed.
func (v *visit) checkBounds(s *search, p *recordsPage, begin, end *protocol.ListedOffset) error {
	deletedEnd, hidden := begin.LogStart, end.LogEnd
	switch {
	case p.until.Kind == position.Offset:
		deletedEnd, hidden = min(deletedEnd, p.until.Offset), min(hidden, p.until.Offset)
	case p.until.Kind == position.Start, p.until.Kind == position.Time && end.Time != protocol.NoTimestamp:
		hidden = end.Offset
	}
	s.noteMissing(end.Partition, end.StableOffset, hidden, "are held back by an open transaction; export again when it has ended")
	switch p.from.Kind {
	case position.Offset:
		s.noteMissing(begin.Partition, p.from.Offset, deletedEnd, wereDeleted)
	case position.Time:
		return begin.StartBeforeGap(func(wanted protocol.FetchPartition) (*protocol.FetchedPartition, error) {
			return v.fetch(v.r.Context(), wanted, 1, protocol.FormBatch)
		})
	}
	return nil
}

// skippedMessage reports keys and values that were not decoded because of a limit or an outage.
func skippedMessage(t tally) []string {
	if t.Count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s of the keys and values that name a schema stayed bytes, also for the filters: %s",
		count(t.Count), t.Reason)}
}

// exportLink returns the URL that exports some ranges of a search, or "" if they are empty. records is how
// many a scan has found in them, or 0 if they were not scanned.
func exportLink(topicPath string, search url.Values, ranges []offsetRange, records int) string {
	query := maps.Clone(search)
	query.Set("left", writeLeft(ranges))
	if query.Get("left") == "" {
		return ""
	}
	query.Del("part")
	if records > 0 {
		query.Set("part", strconv.Itoa(records))
	}
	return topicPath + "/export?" + query.Encode()
}

// sendExport sends a file as an attachment. A part is named after the position at which it starts.
func (v *visit) sendExport(f *exportFile, isPart bool, ranges []offsetRange) {
	name := f.topic // a topic's name needs no quoting
	if (isPart || v.r.URL.Query().Has("left")) && len(ranges) > 0 {
		name += fmt.Sprintf(".part-%d-%d", ranges[0].Partition, ranges[0].From)
	}
	v.w.Header().Set("Content-Type", "application/x-ndjson")
	v.w.Header().Set("Content-Disposition", `attachment; filename="`+name+`.jsonl"`)
	v.w.Header().Set("Content-Length", strconv.Itoa(len(f.lines)))
	for chunk := range slices.Chunk(f.lines, exportChunk) {
		if send(v.w, string(chunk)) != nil {
			return // the browser has disconnected
		}
	}
}
