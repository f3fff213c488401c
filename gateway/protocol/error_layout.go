package protocol

import "math"

// error writes nil or the five elements of an error.
func (w *writer) error(e *Error) {
	if e == nil {
		w.nil()
		return
	}
	w.array(5)
	w.uint(uint64(e.Code))
	w.str(e.Name)
	w.str(e.Message)
	w.bool(e.Retriable)
	kind, _ := e.Code.Kind()
	switch kind.details {
	case detailsRange:
		w.fields(3)
		w.putInt("asked", int64(e.Details.Asked))
		w.putInt("log_start", int64(e.Details.LogStart))
		w.putInt("log_end", int64(e.Details.LogEnd))
	case detailsLimit:
		w.fields(1)
		w.putStr("limit", e.Details.Limit)
	case detailsWait:
		w.fields(2)
		w.putStr("limit", e.Details.Limit)
		w.putInt("wait_ms", e.Details.WaitMillis)
	case detailsLeader:
		w.fields(3)
		w.putNode("leader", e.Details.Leader)
		w.putStr("gateway", e.Details.Gateway)
		w.putUint("term", uint64(e.Details.Term))
	case detailsVersion:
		w.fields(3)
		w.putInt("partition", int64(e.Details.Partition))
		w.putInt("version", int64(e.Details.Version))
		w.putUint("era", e.Details.Era)
	case detailsStore:
		if !e.Details.ObjectStore {
			w.fields(0)
			return
		}
		w.fields(1)
		w.putBool("object_store", true)
	case detailsRecords:
		if e.Details.MissingKey {
			w.fields(1)
			w.putBool("missing_key", true)
			return
		}
		if e.Details.LatestTime == 0 {
			w.fields(0)
			return
		}
		w.fields(2)
		w.putInt("record", int64(e.Details.Record))
		w.putInt("latest_time", int64(e.Details.LatestTime))
	default:
		w.fields(0)
	}
}

// error reads nil or an error; elements after the fifth are ignored.
func (r *reader) error() *Error {
	if r.err == nil && r.peek() == kindNil {
		r.skip()
		return nil
	}
	n := r.arrayLen()
	if r.err == nil && n < 4 {
		r.fail("an error array must have at least 4 elements, got %d", n)
	}
	e := &Error{Code: Code(r.uint(1<<16 - 1)), Name: r.str(), Message: r.str(), Retriable: r.bool()}
	if n > 4 {
		r.fields(func(key string) bool {
			switch key {
			case "asked":
				e.Details.Asked = r.offset()
			case "log_start":
				e.Details.LogStart = r.offset()
			case "log_end":
				e.Details.LogEnd = r.offset()
			case "limit":
				e.Details.Limit = r.str()
			case "wait_ms":
				e.Details.WaitMillis = r.int(0, maxInt64)
			case "leader":
				e.Details.Leader = r.node()
			case "gateway":
				e.Details.Gateway = r.str()
			case "term":
				e.Details.Term = r.term()
			case "record":
				e.Details.Record = int32(r.int(0, math.MaxInt32))
			case "latest_time":
				e.Details.LatestTime = r.timestamp()
			case "version":
				e.Details.Version = r.offset()
			case "partition":
				e.Details.Partition = int32(r.int(0, math.MaxInt32))
			case "era":
				e.Details.Era = r.uint(math.MaxUint64)
			case "object_store":
				e.Details.ObjectStore = r.bool()
			case "missing_key":
				e.Details.MissingKey = r.bool()
			default:
				return false
			}
			return true
		})
	}
	for i := 5; i < n; i++ {
		r.skip()
	}
	if r.err != nil {
		return nil
	}
	return e
}
