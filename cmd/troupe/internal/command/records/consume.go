package records

import (
	"bufio"
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// consumeFlags holds the flags of consume.
type consumeFlags struct {
	view.PrintFlags
	from, until        string
	group, rack        string
	partition          int32
	maxRecords         int64
	uncommitted        bool
	noWait, acceptGaps bool
}

func (f consumeFlags) clientOptions() []client.Option {
	options := []client.Option{client.WithRack(f.rack)}
	if f.uncommitted {
		options = append(options, client.WithUncommittedReads())
	}
	return options
}

const consumeHelp = `Consume records from a topic and print them, in order within each partition. The command keeps waiting for new
records, unless --until or -n sets a limit. It also stops if its output pipe closes or you press Ctrl-C.

If --from is an offset, it applies to every partition. A partition that has not reached that offset is read from its
current end. If --until is an offset, the command waits until every partition has reached it, unless you add --no-wait.
If it is a time, each partition stops before its first record from that time on.

With --filter, only matching records are printed and counted for -n. A filter compares key, value, header.NAME or a path
such as value.user.id, using =, !=, <, <=, >, >=, contains, starts with, matches (a regular expression) or exists.
Combine comparisons with and, or, not and parentheses. Paths lead into JSON, msgpack and records with a schema, also
without --decode. The console's search takes the same filters. A group also commits the records that do not match.

In a compacted topic, offsets whose records were removed are skipped. A tombstone has a null value: use
--null-value or --format json to distinguish it from an empty value. With --until end, the command stops at the end
offsets that it saw at startup, so it can miss a key that is updated and then compacted while it runs. To look up a
key reliably, use "troupe topic get".

Records of open and aborted transactions are printed only with --uncommitted. An open transaction also hides all later
records of its partitions, so --until waits for those that are open at startup. If one is still open after 61 minutes,
or 2 seconds with --no-wait, the command prints the records before it and exits with 11.

The command stops with 11 before a gap: records that retention or a trim deleted before they were read, or that a repair
or recovery gave up. With --accept-gaps, it reports the gap and continues.

If tiered records cannot be downloaded, the command waits for the object store, and says why on standard error.

With --decode, keys and values that name a schema of the registry are printed as JSON, and all others unchanged. If a
value names a schema but cannot be decoded, the command warns, continues, and finally exits with 1. A Protobuf
record names its message by position, and writers disagree about messages that are nested after a map. For such records,
use --map-entries all if they come from Confluent's Go serializer or from a troupe command that lacks this flag, and
--map-entries none if they come from the JavaScript serializer.

With --group, the command joins a consumer group and accepts more than one topic. Members share the partitions
and resume from the group's committed offsets. In a group, --from applies only to partitions that have no committed
offset.`

// ConsumeCommand returns `troupe consume`.
func ConsumeCommand(s *cli.Session) *cobra.Command {
	var flags consumeFlags
	command := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Consume records from a topic",
		Long:  consumeHelp,
		Example: `  troupe consume hello --until end
  troupe consume hello --from -1h --format json
  troupe consume orders --decode
  troupe consume orders --until end --filter 'value.total > 100 or key matches "^vip-"'
  troupe consume orders refunds --group billing
  troupe consume hello --partition 0 --from 42 -n 10 --format '%p/%o %t %k: %v\n'`,
		Args: func(c *cobra.Command, arguments []string) error {
			if flags.group != "" && len(arguments) > 0 {
				return nil
			}
			return cli.OneTopic(c, arguments)
		},
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if c.Flags().Changed("filter") && flags.Filter == "" { // probably an unset variable
				return terminal.Usagef("--filter is empty; omit it to print all records")
			}
			if s.Output == "json" && !c.Flags().Changed("format") {
				flags.Format = "json"
			}
			return s.WhileRead(c.Context(), func(ctx context.Context) error {
				if flags.group != "" {
					return consumeGroup(ctx, s, arguments, flags)
				}
				return consume(ctx, s, arguments[0], flags)
			})
		},
	}
	f := command.Flags()
	f.StringVar(&flags.from, "from", "start",
		"start position: start, end, an offset, a time, or a relative time such as -1h or -7d")
	f.StringVar(&flags.until, "until", "",
		"stop position: end (the current end of each partition), or an offset or time (exclusive)")
	f.BoolVar(&flags.noWait, "no-wait", false, "stop at the current end of each partition, even before --until")
	f.BoolVar(&flags.acceptGaps, "accept-gaps", false, "continue after records that were deleted or lost before they were read")
	f.StringVar(&flags.Filter, "filter", "", "print only the records that match this expression")
	f.StringVar(&flags.group, "group", "", "consumer group to join")
	f.StringVar(&flags.rack, "rack", "", "rack or availability zone to read from, where a partition has a replica in it")
	f.Int32VarP(&flags.partition, "partition", "p", -1, "partition to consume; -1 consumes all partitions")
	f.Int64VarP(&flags.maxRecords, "count", "n", 0, "stop after this many records")
	f.StringVar(&flags.Format, "format", `%v\n`, view.FormatHelp+"; --output json also selects the json format")
	flags.Register(command)
	f.BoolVar(&flags.uncommitted, "uncommitted", false, "also print the records of open and aborted transactions")
	return command
}

// consume prints records until it reaches a limit or is interrupted.
func consume(ctx context.Context, s *cli.Session, topic string, flags consumeFlags) error {
	printer, err := view.NewRecordPrinter(s, flags.PrintFlags, s.Out)
	if err != nil {
		return err
	}
	from, err := cli.ParsePosition("--from", flags.from, time.Now())
	if err != nil {
		return err
	}
	until, err := parseBound(flags.until, flags.noWait, time.Now())
	if err != nil {
		return err
	}
	if flags.maxRecords < 0 {
		return terminal.Usagef("invalid value %d for -n: must not be negative", flags.maxRecords)
	}
	return s.WithClient(ctx, func(broker *client.Client) error {
		var chosen []int32
		if flags.partition >= 0 {
			chosen = []int32{flags.partition}
		}
		out := bufio.NewWriterSize(s.Out, 64<<10)
		var line []byte
		printer.Connect(ctx, broker, flags.PrintFlags)
		scan := NewTopicScan(func(r *client.Record) {
			line = printer.Append(line[:0], r)
			_, _ = out.Write(line) // the error comes back from Flush
		})
		flush := func() error { return cmp.Or(out.Flush(), printer.Failure) }
		scan.maxRecords, scan.onIdle, scan.selects = flags.maxRecords, flush, printer.Selects
		scan.onGap = s.OnGap(flags.acceptGaps)
		scan.awaitTransactions = func(partitions []int32) ([]client.BlockedPartition, error) {
			return s.AwaitTransactions(ctx, broker, topic, flags.noWait, partitions)
		}
		if err := scan.Begin(ctx, broker, topic, from, until, chosen); err != nil {
			return err
		}
		if err := cmp.Or(scan.Run(ctx, broker), flush()); err != nil {
			return err
		}
		if flags.maxRecords == 0 || scan.records < flags.maxRecords {
			return cmp.Or(cli.BlockedExit(topic, scan.blocked), printer.Result())
		}
		return printer.Result()
	}, append(flags.clientOptions(), s.WithStoreNotice())...)
}
