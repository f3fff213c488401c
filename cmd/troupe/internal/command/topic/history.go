package topic

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// jsonHistory is the result of topic get --history. Its records have the form that consume prints.
type jsonHistory struct {
	Topic    string            `json:"topic"`
	Status   string            `json:"status"`
	Version  *client.Offset    `json:"version"` // null if the key is missing
	Complete bool              `json:"complete"`
	Records  []json.RawMessage `json:"records"`
}

// keyHistory is one run of topic get --history.
type keyHistory struct {
	jsonHistory
	newest    []client.Record // at most one
	misplaced int64
	lost      bool // newer records may be
}

// getHistory prints all records of a key, a page at a time.
func getHistory(ctx context.Context, s *cli.Session, broker *client.Client, topic, keyText string, key []byte,
	flags getFlags, printer *view.RecordPrinter) error {
	h := &keyHistory{jsonHistory: jsonHistory{Topic: topic, Complete: true, Records: []json.RawMessage{}}}
	out := bufio.NewWriter(s.Out)
	for query := (&client.KeyQuery{NewestFirst: flags.reverse, Limit: protocol.MaxKeyRecords}); query != nil; {
		page, err := broker.ReadKey(ctx, topic, key, *query)
		if err != nil {
			return err
		}
		h.note(page)
		for i := range page.Records {
			if r := &page.Records[i]; printer.Selects(r) && s.Output == "json" {
				h.Records = append(h.Records, bytes.TrimSpace(printer.Append(nil, r)))
			} else if printer.Failure == nil {
				_, _ = out.Write(printer.Append(nil, r)) // the error comes back from Flush
			}
		}
		if err := cmp.Or(out.Flush(), printer.Failure); err != nil {
			return err
		}
		query = page.Next
	}
	var absent error
	h.Status, absent = keyStatus(topic, keyText, nil, h.newest)
	if h.lost && !flags.acceptGaps {
		absent = cli.Exitf(cli.ExitIncomplete, "newer records of the key may have been lost in a failover, a repair or a "+
			"recovery; to accept that, pass --accept-gaps")
	}
	if !h.Complete {
		fmt.Fprintln(s.Hints(s.Problems), h.incompleteWarning())
	}
	if s.Output == "json" {
		return cmp.Or(s.JSON(h.jsonHistory), absent, printer.Result())
	}
	printVersion(s, h.Version)
	return cmp.Or(absent, printer.Result())
}

// note accounts for a page.
func (h *keyHistory) note(page *client.KeyHistory) {
	h.Complete, h.misplaced = h.Complete && page.Complete, max(h.misplaced, page.Misplaced)
	h.lost = h.lost || page.Lost
	for _, r := range page.Records {
		if h.Version == nil || r.Offset > *h.Version {
			h.newest, h.Version = append(h.newest[:0], r), new(r.Offset)
		}
	}
}

func (h *keyHistory) incompleteWarning() string {
	if h.misplaced > 0 {
		return fmt.Sprintf("warning: the history may be incomplete, because the index cannot find %s with a misplaced key; "+
			"see `troupe topic describe %s`", display.Plural(h.misplaced, "record"), h.Topic)
	}
	return "warning: the history may be incomplete, because retention, a trim, compaction or a loss of data has removed " +
		"records of the key's partition"
}

// printVersion prints a key's version, if it has one, beside the records on standard output.
func printVersion(s *cli.Session, version *client.Offset) {
	if version != nil {
		fmt.Fprintf(s.Problems, "version %d\n", *version)
	}
}
