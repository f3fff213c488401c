package records

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// consumeGroup prints the records of topics as a member of a group. A record counts as processed
// once it is written to the output, or the filter has rejected it.
func consumeGroup(ctx context.Context, s *cli.Session, topics []string, flags consumeFlags) error {
	if flags.until != "" || flags.noWait || flags.partition >= 0 {
		return terminal.Usagef("--group cannot be combined with --until, --no-wait or --partition")
	}
	printer, err := view.NewRecordPrinter(s, flags.PrintFlags, s.Out)
	if err != nil {
		return err
	}
	from, err := cli.ParsePosition("--from", flags.from, time.Now())
	if err != nil {
		return err
	}
	terminal.OutliveReader() // so that the member can leave the group; otherwise its partitions wait for the session timeout
	out := bufio.NewWriterSize(s.Out, 64<<10)
	var line []byte
	return s.WithClient(ctx, func(broker *client.Client) (err error) {
		member, err := broker.Group(ctx, flags.group, topics, client.GroupFrom(from.Client()))
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, member.Close(), printer.Result()) }()
		printer.Connect(ctx, broker, flags.PrintFlags)
		warnOfMissingTopics(ctx, s, broker, topics)
		for left := flags.maxRecords; ; {
			fetches := member.Poll(ctx)
			var processed []*client.Record
			done := false
			for r := range fetches.Records() {
				if printer.Selects(r) {
					line = printer.Append(line[:0], r)
					_, _ = out.Write(line) // the error comes back from Flush
					left--
					done = left == 0
				}
				if printer.Failure != nil {
					return errors.Join(printer.Failure, out.Flush()) // the records of this poll stay uncommitted
				}
				if processed = append(processed, r); done {
					break
				}
			}
			if err := out.Flush(); errors.Is(err, syscall.EPIPE) {
				return terminal.ErrUnread
			} else if err != nil {
				return err
			}
			switch {
			case done:
				return member.Commit(context.WithoutCancel(ctx), processed...)
			case ctx.Err() != nil:
				return nil
			}
			if err := passGaps(s, fetches, flags.acceptGaps); errors.As(err, new(*cli.ExitError)) {
				return errors.Join(err, member.Commit(ctx)) // what was printed, which ends before the gap
			} else if err != nil {
				return err
			}
		}
	}, append(flags.clientOptions(), s.WithStoreNotice())...)
}

// passGaps returns the errors of a poll, except for accepted gaps. The next poll continues after those.
func passGaps(s *cli.Session, fetches client.Fetches, accepted bool) error {
	for i := range fetches.Partitions {
		f := &fetches.Partitions[i]
		gap, isGap := cli.GapIn(f)
		switch {
		case isGap:
			f.Err = s.OnGap(accepted)(gap)
		case !errors.Is(f.Err, protocol.CodeOffsetOutOfRange):
		case accepted:
			fmt.Fprintf(s.Problems, "troupe: %s; resuming at the position of --from\n", beyondEnd(f))
			f.Err = nil
		default:
			f.Err = cli.Exitf(cli.ExitIncomplete, "%s; move it with `troupe group reset`, or pass --accept-gaps to "+
				"continue at the position of --from", beyondEnd(f))
		}
	}
	return fetches.Err()
}

func beyondEnd(f *client.Fetched) string {
	return fmt.Sprintf("topic %s, partition %d: the group's offset %d is beyond the end", f.Topic, f.Partition, f.Next)
}

// topicLookupTimeout limits how long warnOfMissingTopics delays consuming.
const topicLookupTimeout = 2 * time.Second

// warnOfMissingTopics names the topics that do not exist or may not be read. The member waits for
// them, and a name may be misspelled.
func warnOfMissingTopics(ctx context.Context, s *cli.Session, broker *client.Client, topics []string) {
	ctx, cancel := context.WithTimeout(ctx, topicLookupTimeout)
	defer cancel()
	for _, topic := range topics {
		_, err := broker.ListOffsets(ctx, topic, client.FromEnd(), 0)
		if errors.Is(err, protocol.CodeUnknownTopic) || errors.Is(err, protocol.CodeNotAuthorized) {
			fmt.Fprintf(s.Problems, "waiting for topic %s: %s\n", view.Printable(topic), cli.OneLine(err))
		}
	}
}
