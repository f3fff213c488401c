package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"troupe/gateway/schema/wire"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
)

// Limits on the decoding of one page. Past one, records fall back to bytes. Package schema limits
// the work for a single key or value.
const (
	// maxFailedLookups applies to keys and to values separately, because binary keys often look
	// like IDs and must not keep the values from being decoded.
	maxFailedLookups = 100
	// lookupPeriod is how often the limits on failed lookups and on waiting start again, so that a
	// live tail recovers.
	lookupPeriod   = 30 * time.Second
	maxSchemaBytes = 8 << 20
	maxDecodeTime  = 2 * time.Second // for the records of one fetch
)

var (
	errFailedLookups = fmt.Errorf("the page has reached its limit of %d failed schema lookups", maxFailedLookups)
	errSchemaBytes   = fmt.Errorf("the page has reached its limit of %s of schemas", size(maxSchemaBytes))
	errDecodeTime    = fmt.Errorf("decoding the records of one fetch took more than %v", maxDecodeTime)
)

// recordDecoder converts the keys and values of one page to JSON, with the schemas that its user
// may read.
type recordDecoder struct {
	// ctx is that of the browser's request. A search's deadline must not interrupt a lookup, or the
	// search would continue after a record that it has not compared.
	ctx         context.Context
	send        schemaclient.Transport
	releaseTurn func(context.Context) (resume func())
	schemas     *schemaclient.Decoder
	check       func() error // see visit.checkRegistry
	maxWait     time.Duration
	now         func() time.Time

	part     schemaclient.Part // being decoded
	period   lookupUsage
	loaded   int           // bytes of schemas
	decoding time.Duration // since beginFetch, without waiting

	// undecoded are the records that name a schema but stayed bytes. skipped are those among them
	// that another attempt may decode.
	undecoded, skipped tally
}

// lookupUsage is what the lookups of one lookupPeriod have used.
type lookupUsage struct {
	began  time.Time
	waited time.Duration
	failed [2]int // by part
	down   error  // why the registry is not called again
}

// tally counts keys and values, and keeps the reason for the first.
type tally struct {
	Count  int
	Reason string
}

func (t *tally) add(err error) {
	if t.Count++; t.Count == 1 {
		t.Reason = reasonOf(err)
	}
}

// reasonOf returns an error's text for a page.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*schemaclient.DataError](err); ok && schemaclient.IsNotFound(e.Err) {
		err = e.Err // it names the schema
	}
	return oneLine(err.Error(), 1000)
}

func (v *visit) newDecoder() *recordDecoder {
	d := &recordDecoder{
		ctx: v.r.Context(), send: v.registry.send, releaseTurn: v.registry.releaseTurn, check: v.checkRegistry,
		maxWait: v.registryTimeouts.details, now: time.Now,
	}
	d.schemas = schemaclient.NewDecoder(schemaclient.New(d.lookup))
	return d
}

// lookup is the transport of d.schemas. It enforces the limits.
func (d *recordDecoder) lookup(ctx context.Context, method, path string, body []byte) (int, []byte, error) {
	began := d.now()
	if began.Sub(d.period.began) > lookupPeriod {
		d.period = lookupUsage{began: began}
	}
	switch {
	case d.period.down != nil:
		return 0, nil, d.period.down
	case d.period.failed[d.part] >= maxFailedLookups:
		return 0, nil, errFailedLookups
	case d.loaded >= maxSchemaBytes:
		return 0, nil, errSchemaBytes
	}
	defer func() { d.decoding -= d.now().Sub(began) }()
	defer d.releaseTurn(ctx)()
	sent := d.now()
	ctx, cancel := context.WithTimeout(ctx, d.maxWait-d.period.waited)
	defer cancel()
	status, response, err := d.send(ctx, method, path, body)
	d.period.waited += d.now().Sub(sent)
	switch {
	case err != nil:
		d.period.down = err
	case status == http.StatusOK:
		d.loaded += len(response)
	default:
		d.period.failed[d.part]++
	}
	return status, response, err
}

// beginFetch restarts maxDecodeTime.
func (d *recordDecoder) beginFetch() { d.decoding = 0 }

// decodedPart is the outcome for a key or value. JSON and err are both nil if it names no schema.
type decodedPart struct {
	schemaclient.Decoded
	err  error
	done bool
}

// decode converts a key or value.
func (d *recordDecoder) decode(r *batch.Record, part schemaclient.Part) decodedPart {
	p := decodedPart{done: true}
	if !namesSchema(r, part) {
		return p
	}
	permanent := true
	if p.err = d.check(); p.err == nil && d.decoding > maxDecodeTime {
		p.err, permanent = errDecodeTime, false
	} else if p.err == nil {
		began := d.now()
		d.part = part
		p.Decoded, p.err = d.schemas.Decode(d.ctx, part, dataOf(r, part), r.Headers)
		d.decoding += d.now().Sub(began)
		_, permanent = errors.AsType[*schemaclient.DataError](p.err)
	}
	switch {
	case p.err == nil:
	case errors.Is(p.err, schemaclient.ErrNoSchema):
		p.err = nil
	case part == schemaclient.Key && isUnknownID(p.err): // probably a binary number
	case permanent:
		d.undecoded.add(p.err)
	default:
		d.undecoded.add(p.err)
		d.skipped.add(p.err)
	}
	return p
}

func isUnknownID(err error) bool {
	return schemaclient.IsNotFound(err) || err == errFailedLookups || err == errRegistryEmpty
}

func dataOf(r *batch.Record, part schemaclient.Part) []byte {
	if part == schemaclient.Key {
		return r.Key
	}
	return r.Value
}

// namesSchema reports whether a key or value has a schema ID in its prefix or in a header.
func namesSchema(r *batch.Record, part schemaclient.Part) bool {
	var header []byte
	for _, h := range r.Headers {
		if h.Key == part.Header() {
			header = h.Value
		}
	}
	_, _, _, ok := wire.Split(dataOf(r, part), header)
	return ok && dataOf(r, part) != nil
}

// decodedRecord is a record whose key and value are decoded on first use.
type decodedRecord struct {
	*batch.Record
	decoder *recordDecoder // nil leaves both as bytes
	parts   [2]decodedPart
}

func (r *decodedRecord) part(part schemaclient.Part) *decodedPart {
	if !r.parts[part].done && r.decoder != nil {
		r.parts[part] = r.decoder.decode(r.Record, part)
	}
	return &r.parts[part]
}

// decodeRecord decodes the key and value of a page's only record.
func (v *visit) decodeRecord(stored *batch.Record) *decodedRecord {
	r, d := &decodedRecord{Record: stored}, v.newDecoder()
	ctx, cancel := context.WithTimeout(v.r.Context(), v.slotWait)
	defer cancel()
	for _, part := range []schemaclient.Part{schemaclient.Value, schemaclient.Key} {
		if namesSchema(stored, part) {
			r.parts[part].err = v.withSchemaTurn(ctx, func() error {
				d.beginFetch()
				r.parts[part] = d.decode(stored, part)
				return r.parts[part].err
			})
		}
	}
	return r
}
