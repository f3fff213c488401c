package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/recordjson"
	"troupe/cmd/troupe/internal/schemaclient"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/schema"
)

// maxDecodeWarnings is how many undecodable records consume names.
const maxDecodeWarnings = 10

// mapEntries has the values of --map-entries.
var mapEntries = map[string]schema.MapEntries{
	"": schema.WrittenMapEntries, "all": schema.AllMapEntries, "none": schema.NoMapEntries,
}

// recordPrinter formats the records of consume, and decodes them first for --decode.
type recordPrinter struct {
	format   view.Format
	json     bool
	problems io.Writer

	decoder  *schemaclient.Decoder // nil without --decode
	warnings int
	failed   int64 // values that were printed undecoded
}

func newRecordPrinter(s *cli.Session, flags consumeFlags) (*recordPrinter, error) {
	if _, ok := mapEntries[flags.mapEntries]; !ok {
		return nil, terminal.Usagef("invalid value %q for --map-entries: must be all or none", flags.mapEntries)
	}
	if flags.mapEntries != "" && !flags.decode {
		return nil, terminal.Usagef("--map-entries needs --decode")
	}
	format, err := view.ParseFormat(flags.format, flags.null)
	return &recordPrinter{format: format, json: strings.EqualFold(flags.format, "json"), problems: s.Problems}, err
}

// connect prepares for decoding, if the flags ask for it.
func (p *recordPrinter) connect(broker *client.Client, flags consumeFlags) {
	if flags.decode {
		p.decoder = schemaclient.NewDecoder(schemaclient.New(broker.CallRegistry))
		p.decoder.MapEntries = mapEntries[flags.mapEntries]
	}
}

// append appends a record. It fails only if the registry does not respond.
func (p *recordPrinter) append(ctx context.Context, dst []byte, r *client.Record) ([]byte, error) {
	if p.decoder == nil {
		return p.format(dst, r), nil
	}
	ctx = context.WithoutCancel(ctx) // records that are already fetched are printed after an interrupt too
	key, err := p.decode(ctx, r, schemaclient.Key, r.Key)
	if err != nil {
		return dst, err
	}
	value, err := p.decode(ctx, r, schemaclient.Value, r.Value)
	if err != nil {
		return dst, err
	}
	if p.json {
		return recordjson.AppendDecoded(dst, r, key, value), nil
	}
	shown := *r
	if key != nil {
		shown.Key = key.JSON
	}
	if value != nil {
		shown.Value = value.JSON
	}
	return p.format(dst, &shown), nil
}

// decode returns nil for data that must be printed as it is.
func (p *recordPrinter) decode(ctx context.Context, r *client.Record, part schemaclient.Part,
	data []byte) (*recordjson.Decoded, error) {
	decoded, err := p.decoder.Decode(ctx, part, data, r.Headers)
	switch {
	case err == nil:
		return (*recordjson.Decoded)(&decoded), nil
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

// result returns an error if some values name a schema but were not decoded.
func (p *recordPrinter) result() error {
	if p.failed == 0 {
		return nil
	}
	return fmt.Errorf("printed %s unchanged that could not be decoded", terminal.Plural(p.failed, "value"))
}
