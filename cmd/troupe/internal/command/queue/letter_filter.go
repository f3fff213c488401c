package queue

import (
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// letterFilter holds the flags that choose dead records. A record must match all that are given.
type letterFilter struct {
	records     []string
	reason, key string
	decode      bool

	problems io.Writer
	given    bool
	found    map[string]bool // by the names of records; nil without --record
}

func (f *letterFilter) register(command *cobra.Command) {
	flags := command.Flags()
	flags.StringSliceVar(&f.records, "record", nil, "only this record, as TOPIC/PARTITION@OFFSET (repeatable)")
	flags.StringVar(&f.reason, "reason", "", "only records whose reason contains this text, in any letter case")
	flags.StringVar(&f.key, "key", "", "only records with this key")
	flags.BoolVar(&f.decode, "decode", false, "convert keys and values that have a schema to JSON, also for --key")
}

var recordNamePattern = regexp.MustCompile(`^([^/]+)/(\d+)@(\d+)$`)

// parse checks the flags. An empty value is an error, because an unset shell variable must not
// choose every record.
func (f *letterFilter) parse(s *cli.Session, c *cobra.Command) error {
	f.problems = s.Problems
	for name, empty := range map[string]bool{"record": len(f.records) == 0, "reason": f.reason == "", "key": f.key == ""} {
		if c.Flags().Changed(name) && empty {
			return terminal.Usagef("--%s is empty", name)
		}
		f.given = f.given || !empty
	}
	for _, text := range f.records {
		parts := recordNamePattern.FindStringSubmatch(strings.TrimSpace(text))
		if parts == nil {
			return terminal.Usagef("invalid value %q for --record: must be TOPIC/PARTITION@OFFSET, such as jobs/0@17", text)
		}
		if f.found == nil {
			f.found = map[string]bool{}
		}
		f.found[parts[0]] = false
	}
	return nil
}

func recordName(l *client.DeadLetter) string {
	return l.Topic + "/" + strconv.Itoa(int(l.Partition)) + "@" + strconv.FormatInt(int64(l.Offset), 10)
}

func (f *letterFilter) matches(l *client.DeadLetter) bool {
	if f.found != nil {
		if _, named := f.found[recordName(l)]; !named {
			return false
		}
		f.found[recordName(l)] = true
	}
	return strings.Contains(strings.ToLower(l.Reason), strings.ToLower(f.reason)) &&
		(f.key == "" || int(l.KeySize) == len(f.key) && string(l.Key) == f.key)
}

// each calls visit for the matching dead letters, until it returns false. It fails at the end if
// --record names a record that has none.
func (f *letterFilter) each(ctx context.Context, broker *client.Client, queue string, o client.DeadLetterOptions,
	visit func(*letter) bool) error {
	o.ValueBytes = max(o.ValueBytes, len(f.key))
	var decoder *letterDecoder
	if f.decode {
		decoder = &letterDecoder{schemas: newDecoder(broker), problems: f.problems}
		o.ValueBytes = protocol.MaxDeadLetterBytes
	}
	for listed, err := range broker.DeadLetters(ctx, queue, o) {
		l := &letter{DeadLetter: listed}
		if err == nil && decoder != nil {
			err = decoder.decode(ctx, l)
		}
		if err != nil || f.matches(&l.DeadLetter) && !visit(l) {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.found)) {
		if !f.found[name] {
			return fmt.Errorf("%s is not a dead record of queue %s, or was already redriven or discarded; "+
				"list them with `troupe queue dead`", view.Printable(name), view.Printable(queue))
		}
	}
	return nil
}

// maxChosenLetters bounds the memory of one command to about 200 MB.
const maxChosenLetters = 1_000_000

// choose returns the positions of the matching dead letters.
func (f *letterFilter) choose(ctx context.Context, broker *client.Client, queue string) ([]client.DeadLetter, error) {
	var all []client.DeadLetter
	err := f.each(ctx, broker, queue, client.DeadLetterOptions{}, func(l *letter) bool {
		all = append(all, client.DeadLetter{LetterTopicID: l.LetterTopicID, LetterPartition: l.LetterPartition, LetterOffset: l.LetterOffset})
		return len(all) <= maxChosenLetters
	})
	if len(all) > maxChosenLetters {
		return nil, fmt.Errorf("more than %s match; choose fewer, or delete old dead letters with `troupe topic trim`",
			display.Plural(maxChosenLetters, "dead record"))
	}
	return all, err
}
