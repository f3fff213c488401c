package view

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/schema"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/recordfilter"
	"troupe/gateway/tools/recordjson"
	"troupe/gateway/tools/schemaclient"
)

// maxDecodeWarnings is how many undecodable records a command names.
const maxDecodeWarnings = 10

// mapEntries has the values of --map-entries.
var mapEntries = map[string]schema.MapEntries{
	"": schema.WrittenMapEntries, "all": schema.AllMapEntries, "none": schema.NoMapEntries,
}

// PrintFlags are the flags that say which records a command prints, and how.
type PrintFlags struct {
	Format, Filter, MapEntries string
	Null                       string // printed for a missing value
	Decode                     bool
}

// Register adds the flags that go with --format.
func (f *PrintFlags) Register(command *cobra.Command) {
	command.Flags().StringVar(&f.Null, "null-value", "",
		"text to print in place of a null value, for the %v field of --format (default: an empty string)")
	command.Flags().BoolVar(&f.Decode, "decode", false, "print Avro, Protobuf and JSON Schema keys and values as JSON")
	command.Flags().StringVar(&f.MapEntries, "map-entries", "",
		"for --decode, the Protobuf map entries that the writer counted: all or none (default: those in the schema's text)")
}

// RecordPrinter filters and formats the records that a command prints, and decodes them as far as either needs.
type RecordPrinter struct {
	filter   *recordfilter.Filter // nil without --filter
	format   Format
	json     bool
	decodes  bool // for the output
	problems io.Writer

	ctx      context.Context // for lookups of schemas
	decoder  *schemaclient.Decoder
	warnings int
	failed   int64 // values that were printed or compared undecoded
	Failure  error // the registry did not respond; no record is selected after it

	current decodedRecord
}

// decodedRecord is a record whose key and value are decoded on first use.
type decodedRecord struct {
	*client.Record
	parts [2]*recordjson.Decoded // by schemaclient.Part; nil for data that is used as stored
	done  [2]bool
}

// NewRecordPrinter checks the flags. out is where the records will be written.
func NewRecordPrinter(s *cli.Session, flags PrintFlags, out io.Writer) (*RecordPrinter, error) {
	if _, ok := mapEntries[flags.MapEntries]; !ok {
		return nil, terminal.Usagef("invalid value %q for --map-entries: must be all or none", flags.MapEntries)
	}
	if flags.MapEntries != "" && !flags.Decode && flags.Filter == "" {
		return nil, terminal.Usagef("--map-entries needs --decode or --filter")
	}
	p := &RecordPrinter{json: strings.EqualFold(flags.Format, "json"), decodes: flags.Decode, problems: s.Problems}
	var err error
	if flags.Filter != "" {
		if p.filter, err = recordfilter.Parse(flags.Filter); err != nil {
			return nil, terminal.Usagef("invalid --filter: %v", err)
		}
	}
	p.format, err = ParseFormat(flags.Format, flags.Null, out)
	if p.json && p.decodes {
		p.format = EscapedFor(out, func(dst []byte, r *client.Record) []byte {
			return recordjson.AppendDecoded(dst, r, p.current.parts[schemaclient.Key], p.current.parts[schemaclient.Value])
		})
	}
	return p, err
}

// Connect prepares for decoding.
func (p *RecordPrinter) Connect(ctx context.Context, broker *client.Client, flags PrintFlags) {
	p.ctx = context.WithoutCancel(ctx) // records that are already fetched are printed after an interrupt too
	p.decoder = schemaclient.NewDecoder(schemaclient.New(broker.CallRegistry))
	p.decoder.MapEntries = mapEntries[flags.MapEntries]
}

// Selects reports whether a record is to be printed, and if so prepares it for Append.
func (p *RecordPrinter) Selects(r *client.Record) bool {
	p.current = decodedRecord{Record: r}
	if p.filter != nil {
		warned := p.filter.Warning() != ""
		matched, _ := p.filter.Match(r.Key, r.Value, r.Headers, p) // it has no Pause that could fail
		if !warned && p.filter.Warning() != "" {
			fmt.Fprintln(p.problems, "warning:", p.filter.Warning())
		}
		if !matched {
			return false
		}
	}
	if p.decodes {
		p.JSON(schemaclient.Key)
		p.JSON(schemaclient.Value)
	}
	return p.Failure == nil
}

// JSON decodes a part of the current record. It implements recordfilter.Decoder.
func (p *RecordPrinter) JSON(part schemaclient.Part) []byte {
	r := &p.current
	if !r.done[part] && p.Failure == nil {
		data := r.Value
		if part == schemaclient.Key {
			data = r.Key
		}
		r.parts[part], p.Failure = p.decode(p.ctx, r.Record, part, data)
		r.done[part] = true
	}
	if r.parts[part] == nil {
		return nil
	}
	return r.parts[part].JSON
}

// Append appends the record that was last selected.
func (p *RecordPrinter) Append(dst []byte, r *client.Record) []byte {
	if !p.decodes || p.json {
		return p.format(dst, r)
	}
	key, value := p.current.parts[schemaclient.Key], p.current.parts[schemaclient.Value]
	shown := *r
	if key != nil {
		shown.Key = key.JSON
	}
	if value != nil {
		shown.Value = value.JSON
	}
	return p.format(dst, &shown)
}

// decode returns nil for data that must be printed as it is.
func (p *RecordPrinter) decode(ctx context.Context, r *client.Record, part schemaclient.Part,
	data []byte) (*recordjson.Decoded, error) {
	decoded, err := p.decoder.Decode(ctx, part, data, r.Headers)
	switch {
	case err == nil:
		return new(recordjson.Decoded(decoded)), nil
	case errors.Is(err, schemaclient.ErrNoSchema):
		return nil, nil
	case !errors.As(err, new(*schemaclient.DataError)):
		return nil, fmt.Errorf("cannot decode %s/%d offset %d: %w", r.Topic, r.Partition, r.Offset, err)
	case part == schemaclient.Key && schemaclient.IsNotFound(err): // a binary number can look like a prefix
		return nil, nil
	case part == schemaclient.Value:
		p.failed++
	}
	if errors.Is(err, schema.ErrMapEntries) {
		err = fmt.Errorf("%w, so its other records may be shown as the wrong message; see --map-entries", err)
	}
	if p.warnings++; p.warnings <= maxDecodeWarnings {
		fmt.Fprintf(p.problems, "warning: cannot decode the %v at %s/%d offset %d: %v\n", part, r.Topic, r.Partition,
			r.Offset, err)
	}
	return nil, nil
}

// Result returns an error if some values name a schema but were not decoded.
func (p *RecordPrinter) Result() error {
	if p.failed == 0 {
		return nil
	}
	if p.filter != nil {
		return fmt.Errorf("%s could not be decoded, and stayed bytes for the filter and the output",
			display.Plural(p.failed, "value"))
	}
	return fmt.Errorf("printed %s unchanged that could not be decoded", display.Plural(p.failed, "value"))
}
