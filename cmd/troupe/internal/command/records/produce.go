package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/recordjson"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// produceFlags holds the flags of produce.
type produceFlags struct {
	keyDelimiter, keyRegex string
	headers                []string
	format                 string
	formatGiven            bool
	raw, keepPartition     bool
	null                   []byte // the text that means a null value; nil if there is none
	compression, acks      string
	partition              int32
	partitioner            string
	partitionerGiven       bool
	expectEnd              int64
	transaction            string
	transactionTimeout     time.Duration
	key, value             partEncoder
	due                    dueTime
	toKey                  keyAppend
}

const produceHelp = `Produce one record for each line of the given files, or of standard input.
Records with the same key go to the same partition and stay in order. A summary is printed to standard error.
The exit code is 0 only if every record was acknowledged.

Clients map keys to partitions in different ways. If another client writes the same keys, name its library with
--partitioner. An indexed topic's partitioner is the default. To delete a key wherever it is, use
"troupe topic delete-key".

With --key, all lines are appended to that key of an indexed topic, together or not at all, and the command prints the
key's new version. If --if-version or --if-new does not hold, it writes nothing and exits with 5. With --id, it is safe
to run the command again.

Lines end with LF or CRLF. UTF-16 input is converted to UTF-8, and byte-order marks are removed. Text in any other
encoding is sent unchanged. For binary data, use --raw: it converts nothing and splits records only at LF.
Without --raw, a compressed file is refused. So is indented JSON, without --format lines. White space is never trimmed,
but the command warns about keys with white space around them, and about values that differ from --null-value only by
white space.

With --format json, each line is an object as "troupe consume --format json" prints it. Only "value" is required:

  key, value                a string, null, or other JSON, which is sent as written; a null value is a tombstone
  key_base64, value_base64  binary data
  headers                   an array of objects with the same four fields
  time                      an RFC 3339 or SQL time with a zone, or milliseconds since 1970; the default is now
  partition                 used only with --keep-partition; topic and offset are ignored

The lines of "kcat -J" and "rpk topic consume --pretty-print=false" work too, if the records are text.

With --schema, each value is a JSON document. It is encoded with a schema of the registry, as Confluent's serializers
would, and blank lines are skipped. --key-schema does the same for keys, where a string needs no quotes. The command
stops at the first line that does not match its schema.

--in and --at set the records' timestamps, also those of JSON lines. A scheduled queue delivers a record no earlier
than its timestamp; consumer groups and other queues get it at once.

With --transaction, all lines are written in one transaction: consumers get all of them or none. The transaction is
committed at the end of the input, and aborted by an error or an interrupt.`

const produceExamples = `  echo "a first record" | troupe produce hello
  troupe produce hello --key-delimiter : pairs.txt
  echo "ann:30" | troupe produce hello --key-delimiter : --partitioner librdkafka   # as confluent-kafka or kcat
  troupe produce access-log --key-regex '^\S+' --compression zstd access.log
  troupe consume hello --until end --format json | troupe produce copy --format json
  echo '{"id": 1, "item": "lamp"}' | troupe produce orders --schema orders-value
  echo "conditional write" | troupe produce hello --partition 0 --expect-end 7
  echo withdrawn | troupe produce accounts --key ann --if-version 7 --id payment-42
  echo "call Ann" | troupe produce later --in 2h
  troupe produce orders --transaction nightly-import orders.txt`

// ProduceCommand returns `troupe produce`.
func ProduceCommand(s *cli.Session) *cobra.Command {
	var flags produceFlags
	var nullValue string
	command := &cobra.Command{
		Use:               "produce TOPIC [FILE...]",
		Short:             "Produce records to a topic, one per input line",
		Long:              produceHelp,
		Example:           produceExamples,
		ValidArgsFunction: cli.TopicNames(s),
		Args: func(c *cobra.Command, arguments []string) error {
			return cli.OneTopic(c, arguments[:min(1, len(arguments))])
		},
		RunE: func(c *cobra.Command, arguments []string) error {
			if c.Flags().Changed("null-value") { // the empty string is a valid choice
				flags.null = []byte(nullValue)
			}
			flags.formatGiven, flags.partitionerGiven = c.Flags().Changed("format"), c.Flags().Changed("partitioner")
			if c.Flags().Changed("expect-end") && flags.expectEnd < 0 {
				return terminal.Usagef("invalid value %d for --expect-end: must be 0 or more; omit it to write without "+
					"a condition", flags.expectEnd)
			}
			if c.Flags().Changed("transaction") && flags.transaction == "" {
				return terminal.Usagef("invalid value \"\" for --transaction: must not be empty")
			}
			if c.Flags().Changed("transaction-timeout") && flags.transaction == "" {
				return terminal.Usagef("--transaction-timeout requires --transaction")
			}
			if flags.partitionerGiven && (flags.partition >= 0 || flags.keepPartition) {
				return terminal.Usagef("--partitioner cannot be combined with --partition or --keep-partition")
			}
			if err := cmp.Or(flags.key.check(c), flags.value.check(c), flags.due.parse(c, time.Now()),
				flags.toKey.parse(c, flags.acks)); err != nil {
				return err
			}
			return produce(c.Context(), s, arguments[0], arguments[1:], flags)
		},
	}
	flags.register(s, command, &nullValue)
	return command
}

func (flags *produceFlags) register(s *cli.Session, command *cobra.Command, nullValue *string) {
	f := command.Flags()
	f.StringVar(&flags.keyDelimiter, "key-delimiter", "",
		"split each line into key and value at the first occurrence of this text (use \\t for a tab); quotes in the "+
			"line do not escape the delimiter")
	f.StringVar(&flags.keyRegex, "key-regex", "",
		"regular expression that finds the key in each line; the key is the first capture group, or the whole match "+
			"if there is no group; the record value is the whole line")
	f.StringArrayVarP(&flags.headers, "header", "H", nil, "header to add to every record, as key:value (repeatable)")
	f.StringVar(&flags.format, "format", "lines", "input format: lines, or json for one record per line as consume prints it")
	cli.CompleteWords(command, "format", "lines", "json")
	f.BoolVar(&flags.keepPartition, "keep-partition", false,
		"with --format json, produce each record to the partition that it names")
	f.BoolVar(&flags.raw, "raw", false, "split records only at LF and keep all other bytes unchanged")
	f.StringVar(nullValue, "null-value", "", "send a null value (tombstone) when the value equals this text")
	f.StringVar(&flags.compression, "compression", "none", "compression codec: none, gzip, snappy, lz4 or zstd")
	f.StringVar(&flags.acks, "acks", "quorum", cli.AcksUsage)
	f.Int32VarP(&flags.partition, "partition", "p", -1, "partition to produce to, regardless of the key")
	f.StringVar(&flags.partitioner, "partitioner", batch.Java.String(),
		"map keys to partitions as this client does: java (murmur2), librdkafka (CRC32) or sarama (FNV-1a); "+
			"without this flag, an indexed topic gets its own")
	cli.CompleteWords(command, "partitioner", batch.PartitionerNames()...)
	f.Int64Var(&flags.expectEnd, "expect-end", -1,
		"produce only if the partition's end offset equals this number; all lines are sent as one batch (requires "+
			"--partition)")
	f.StringVar(&flags.transaction, "transaction", "",
		"write all lines in one transaction with this transactional id; fences any other producer that uses the id")
	f.DurationVar(&flags.transactionTimeout, "transaction-timeout", time.Minute,
		"abort the transaction if it is still open after this time; at most 1h")
	flags.due.register(command)
	flags.key.register(s, command, schemaclient.Key)
	flags.value.register(s, command, schemaclient.Value)
	flags.toKey.register(command)
}

// newInput checks the flags that describe the input.
func newInput(s *cli.Session, topic string, files []string, flags produceFlags) (i *input, err error) {
	if len(files) == 0 {
		files = []string{"-"}
	}
	i = &input{
		files: files, in: s.In, raw: flags.raw, null: flags.null, topic: topic,
		json: strings.EqualFold(flags.format, "json"), keepPartition: flags.keepPartition,
		keyEncoder: flags.key, valueEncoder: flags.value, due: flags.due, key: flags.toKey.key,
		parser: recordjson.Parser{Advice: "omit --format json"}, guessesLines: !flags.formatGiven && !flags.raw,
	}
	if flags.partition >= 0 {
		i.partition = &flags.partition
	}
	if i.keys, err = parseKeyRule(flags.keyDelimiter, flags.keyRegex); err != nil {
		return nil, err
	}
	switch {
	case !i.json && flags.format != "lines":
		return nil, terminal.Usagef("invalid value %q for --format: must be lines or json", flags.format)
	case i.json && (i.keys.given() || i.raw || i.null != nil):
		return nil, terminal.Usagef("--format json cannot be combined with --key-delimiter, --key-regex, --null-value or --raw")
	case flags.key.subject != "" && !i.json && !i.keys.given():
		return nil, terminal.Usagef("--key-schema requires --key-delimiter, --key-regex or --format json")
	case i.keepPartition && (!i.json || i.partition != nil):
		return nil, terminal.Usagef("--keep-partition requires --format json, and cannot be combined with --partition")
	}
	i.headers, err = parseHeaders(flags.headers)
	return i, err
}

// produce sends every line and waits for all results.
func produce(ctx context.Context, s *cli.Session, topic string, files []string, flags produceFlags) error {
	lines, err := newInput(s, topic, files, flags)
	if err != nil {
		return err
	}
	flags.acks = cli.AcksName(flags.acks)
	options, err := producerOptions(flags)
	if err != nil {
		return err
	}
	if flags.expectEnd >= 0 && flags.partition < 0 {
		return terminal.Usagef("--expect-end requires --partition")
	}
	if flags.expectEnd >= 0 && flags.acks != "quorum" {
		return terminal.Usagef("--expect-end requires --acks quorum (the default)")
	}
	waiting := &cli.RetryNotice{Out: s.Problems, Now: time.Now}
	return s.WithClient(ctx, func(broker *client.Client) error {
		waiting.Broker = s.Broker
		if err := cmp.Or(lines.keyEncoder.load(ctx, broker), lines.valueEncoder.load(ctx, broker)); err != nil {
			return err
		}
		if err := flags.due.checkQueues(ctx, s, broker, topic); err != nil {
			return err
		}
		p := &production{progress: cli.NewProgress(s.Problems), retries: waiting}
		if flags.partition >= 0 {
			p.chosen = []int32{flags.partition}
		}
		defer p.printWarnings(s)
		if flags.toKey.key != nil {
			return p.sendToKey(ctx, s, broker, topic, lines, &flags.toKey)
		}
		if flags.expectEnd >= 0 {
			return p.sendExpected(ctx, s, broker, topic, lines, flags)
		}
		if flags.transaction != "" {
			return p.sendTransaction(ctx, s, broker, topic, lines)
		}
		ended := make(chan error, 1)
		go func() {
			ended <- lines.each(func(r *client.Record) error { return p.send(ctx, broker, r, lines.keys) })
		}()
		// A read from a terminal cannot be interrupted. On an interrupt, abandon the reader and
		// finish the records that it has sent.
		select {
		case err = <-ended:
			p.input = lines
		case <-ctx.Done():
			err = ctx.Err()
			p.stop()
		}
		return p.end(ctx, s, broker, topic, err)
	}, append(options, client.WithTrouble(waiting.Note))...)
}

func producerOptions(flags produceFlags) ([]client.Option, error) {
	codec, err := batch.ParseCodec(flags.compression)
	if err != nil {
		return nil, terminal.Usagef("invalid value %q for --compression: must be none, gzip, snappy, lz4 or zstd",
			flags.compression)
	}
	acks := map[string]protocol.Acks{"none": protocol.AcksNone, "leader": protocol.AcksLeader, "quorum": protocol.AcksQuorum}
	chosen, ok := acks[flags.acks]
	if !ok {
		return nil, terminal.Usagef("invalid value %q for --acks: must be %s", flags.acks, cli.AcksValues)
	}
	options, err := transactionOptions(flags)
	if flags.partitionerGiven {
		partitioner, err := batch.ParsePartitioner(flags.partitioner)
		if err != nil {
			return nil, terminal.Usagef("invalid value %q for --partitioner: %v", flags.partitioner, err)
		}
		options = append(options, client.WithPartitioner(partitioner.Partition))
	}
	return append(options, client.WithCompression(codec), client.WithAcks(chosen), client.WithDeliveryTimeout(deliveryTimeout),
		client.WithBufferBytes(bufferBytes), client.WithMaxRecordBytes(batch.MaxBytes)), err
}

// The timeouts suit an interactive user, and are shorter than a service's. The buffer is small, so
// that a slow broker slows down the reading of input before buffered records time out.
const (
	deliveryTimeout = time.Minute
	flushTimeout    = deliveryTimeout + 5*time.Second
	bufferBytes     = 8 << 20
)

// production is one run of produce.
type production struct {
	progress *cli.Progress
	retries  *cli.RetryNotice
	chosen   []int32 // partitions; nil for all
	input    *input  // set once its reader has ended

	mu           sync.Mutex
	keyless      int64 // lines without a key, although keys were expected
	stopped      bool  // no more records are sent
	sent         int64 // records that were passed to the client
	firstMissing int64 // the number, from 1, of the first of those that was not acknowledged
	failed       int64
	first        error // the error of the first failed record
	unknown      int64 // records that were sent, with an unknown outcome
	firstUnknown error // the error of the first of those
}

// stop makes send reject any further records.
func (p *production) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
}

// send passes one record to the client. Once a record has failed, it returns that error instead of
// sending more.
func (p *production) send(ctx context.Context, broker *client.Client, record *client.Record, keys keyRule) error {
	p.mu.Lock()
	err := cmp.Or(p.first, p.firstUnknown)
	if p.stopped {
		err = context.Canceled
	}
	if record.Key == nil && keys.given() {
		p.keyless++
	}
	number := p.sent + 1
	if err == nil {
		p.sent = number
	}
	p.mu.Unlock()
	if err != nil {
		return err
	}
	size := int64(len(record.Key) + len(record.Value))
	return broker.Produce(ctx, record, func(_ *client.Record, err error) {
		if err == nil {
			p.progress.Add(1, size)
			p.retries.Succeeded()
			return
		}
		p.note(number, err)
	})
}

// note counts a record that was not acknowledged.
func (p *production) note(number int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.firstMissing = min(cmp.Or(p.firstMissing, number), number)
	if errors.Is(err, client.ErrOutcomeUnknown) {
		p.unknown++
		p.firstUnknown = cmp.Or(p.firstUnknown, err)
		return
	}
	p.failed++
	p.first = cmp.Or(p.first, err)
}

// maxExpectBytes limits the input of --expect-end and --key. No topic accepts a larger batch.
const maxExpectBytes = batch.MaxBytes

// readBatch reads all lines, for a flag that sends them as one batch.
func (p *production) readBatch(ctx context.Context, lines *input, flag string) (records []*client.Record, size int, err error) {
	err = lines.each(func(r *client.Record) error {
		size += len(r.Key) + len(r.Value)
		if size > maxExpectBytes {
			return fmt.Errorf("input exceeds the batch limit of %d bytes, and %s must send all lines as "+
				"one batch; send fewer lines at a time", maxExpectBytes, flag)
		}
		r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
		records = append(records, r)
		return ctx.Err()
	})
	p.input = lines
	return records, size, err
}

// sendExpected sends all lines as one batch, on condition that the partition ends at the expected
// offset.
func (p *production) sendExpected(ctx context.Context, s *cli.Session, broker *client.Client, topic string, lines *input, flags produceFlags) error {
	records, size, err := p.readBatch(ctx, lines, "--expect-end")
	if err != nil {
		return err
	}
	if len(records) > 0 {
		if err := broker.ProduceExpect(ctx, topic, flags.partition, id.Offset(flags.expectEnd), records...); err != nil {
			return p.explain(err, topic)
		}
		p.progress.Add(int64(len(records)), int64(size))
	}
	return p.end(ctx, s, broker, topic, nil)
}

// flush waits for all results. After an interrupt, it waits at most RequestTimeout longer.
func (p *production) flush(ctx context.Context, s *cli.Session, broker *client.Client) error {
	wait, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		hurry := time.AfterFunc(cli.RequestTimeout, cancel)
		context.AfterFunc(wait, func() { hurry.Stop() })
	})()
	flushed := make(chan error, 1)
	go func() { flushed <- broker.Flush(wait) }()
	if ctx.Err() == nil {
		select {
		case err := <-flushed:
			return err
		case <-ctx.Done():
		}
	}
	fmt.Fprintf(s.Problems,
		"interrupted; waiting up to %v for pending acknowledgements (interrupt again to exit now)\n", cli.RequestTimeout)
	return <-flushed
}

// end waits for all results and prints the summary. stopped is the reason, if any, why not every
// line was sent.
func (p *production) end(ctx context.Context, s *cli.Session, broker *client.Client, topic string, stopped error) error {
	if err := p.flush(ctx, s, broker); err != nil {
		broker.Close() // completes every pending record's callback
		stopped = cmp.Or(stopped, err)
	}
	done := p.progress.Finish()
	p.mu.Lock()
	defer p.mu.Unlock()
	records, written := p.progress.Counted()
	if records+p.failed+p.unknown == 0 && stopped == nil { // nothing has checked yet that the topic exists
		_, stopped = broker.ListOffsets(ctx, topic, client.FromEnd(), p.chosen...)
	}
	if s.Output == "json" {
		if err := s.JSON(map[string]any{"topic": topic, "acknowledged": records, "bytes": written,
			"failed": p.failed, "unanswered": p.unknown, "first_missing": p.firstMissing,
			"without_key": p.keyless, "seconds": time.Since(p.progress.Began).Seconds()}); err != nil {
			return err
		}
	} else {
		if records > 0 || p.failed+p.unknown == 0 && stopped == nil {
			fmt.Fprintf(s.Problems, "wrote %s\n", done)
		}
		if p.firstMissing > 0 && (stopped != nil || p.firstMissing < p.sent) && records > 0 {
			fmt.Fprintf(s.Problems, "the input is complete in the topic only before record %d; %d of the next %d were written, "+
				"and any later lines were not sent\n", p.firstMissing, records-p.firstMissing+1, p.sent-p.firstMissing)
		}
		if p.keyless > 0 {
			fmt.Fprintf(s.Problems, "%s had no key\n", display.Plural(p.keyless, "line"))
		}
	}
	p.first = p.explain(p.first, topic)
	return p.outcome(p.explain(stopped, topic))
}

// explain adds the line of the input to the error of a rejected record.
func (p *production) explain(err error, topic string) error {
	if p.input == nil {
		return err
	}
	if e, ok := errors.AsType[*protocol.Error](err); ok && p.input.due.given && e.Details.LatestTime != 0 {
		return fmt.Errorf("topic %s accepts due times only up to %s; to raise that limit, run "+
			"`troupe queue alter QUEUE --max-delay DURATION` (%v)", topic, display.TimeText(e.Details.LatestTime), e.Code)
	}
	return p.input.check.explain(err, topic)
}

// printWarnings prints the warnings about the input, whether or not it was written.
func (p *production) printWarnings(s *cli.Session) {
	if p.input == nil {
		return
	}
	for _, warning := range p.input.warnings() {
		fmt.Fprintln(s.Problems, warning)
	}
}

// outcome returns the error for records that were not acknowledged, or else stopped. p.mu must be
// held.
func (p *production) outcome(stopped error) error {
	switch {
	case p.unknown > 0 && p.failed > 0:
		return fmt.Errorf("%s may or may not have been written, and %s could not be written: %s",
			display.Plural(p.unknown, "record"), display.Plural(p.failed, "record"), cli.OneLine(p.firstUnknown))
	case p.unknown > 0:
		return fmt.Errorf("%s may or may not have been written: %s", display.Plural(p.unknown, "record"),
			cli.OneLine(p.firstUnknown))
	case errors.Is(p.first, client.ErrClosed):
		return fmt.Errorf("%s not written: the command stopped before a broker accepted them",
			display.Plural(p.failed, "record"))
	case p.failed > 0:
		return fmt.Errorf("%s not written: %w", display.Plural(p.failed, "record"), p.first)
	}
	return stopped
}
