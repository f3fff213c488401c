package console

import (
	"context"
	"fmt"
	"time"

	"troupe/gateway/tools/schemaclient"
)

// maxFilterTime limits the work on the records of one fetch. It includes maxDecodeTime.
const maxFilterTime = 5 * time.Second

var errFilterTime = fmt.Errorf("the filter is too costly for these records: one fetch took more than %v; "+
	"simplify it, or use the CLI equivalent", maxFilterTime)

// beginFetch restarts the limits on the work for one fetch. The search must hold its turn.
func (s *search) beginFetch(ctx context.Context) {
	s.decoder.beginFetch()
	if s.filter == nil {
		return
	}
	var worked time.Duration
	first := true // the first turn includes the wait for the records, which may be downloaded
	s.filter.Pause = func() error {
		if held := s.pace.pass(ctx); !first {
			worked += held
		}
		if first = false; worked > maxFilterTime {
			return errFilterTime
		}
		// A closed page stops the work. The search's deadline does not, or a continued search
		// might never get past a large record.
		return s.decoder.ctx.Err()
	}
}

// matches reports whether a record passes the search's filter.
func (s *search) matches(r *decodedRecord) (bool, error) {
	if s.filter == nil {
		return true, nil
	}
	return s.filter.Match(r.Key, r.Value, r.Headers, r)
}

// JSON implements recordfilter.Decoder.
func (r *decodedRecord) JSON(part schemaclient.Part) []byte { return r.part(part).JSON }
