package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/schemas"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/schemacheck"
	"troupe/simulation/oracle"
)

// schemaClient sends a broker's router the requests that the registry's HTTP handlers send.
type schemaClient struct {
	*schemaWorkload
	name   string
	broker *Broker // nil if the next request chooses one
}

// repeat runs random operations until the load ends.
func (c *schemaClient) repeat() {
	w := c.world
	c.after(2*w.options.Pace, func() {
		if !w.load {
			return
		}
		if !w.plan.Turn(c.name) {
			c.repeat()
			return
		}
		c.operations++
		switch subject, draw := c.drawSubject(), c.random.IntN(100); {
		case draw < 35:
			c.register(subject)
		case draw < 50:
			c.importSchema(subject)
		case draw < 80:
			c.delete(subject)
		case draw < 88:
			c.callAndRepeat(&schemas.GetSubject{Subject: subject})
		case draw < 98:
			c.callAndRepeat(&schemas.GetSchemas{IDs: []schemas.ID{c.drawID(), c.drawID(), c.drawID()}})
		default:
			c.callAndRepeat(&schemas.Export{})
		}
	})
}

// operationsPerSubject is the number of operations after which a new subject comes into use.
const operationsPerSubject = 100

// drawSubject usually returns one of three subjects. They change over time, because each write with
// an unknown outcome weakens the checks of its subject.
func (x *schemaWorkload) drawSubject() string {
	oldest := x.operations / operationsPerSubject
	if engine.Chance(x.random, 10) {
		first := x.retirement.firsts[0]
		oldest = first + x.random.IntN(oldest-first+1)
	}
	return "subject-" + strconv.Itoa(oldest+x.random.IntN(3))
}

// drawID returns an ID that was deleted, or is in use, or is about to be assigned.
func (x *schemaWorkload) drawID() schemas.ID {
	if len(x.purged) > 0 && engine.Chance(x.random, 40) {
		return x.purged[x.random.IntN(len(x.purged))]
	}
	return max(1, x.highestID+3-schemas.ID(x.random.IntN(10)))
}

// drawVersion returns a version that a subject had when it was last read.
func (x *schemaWorkload) drawVersion(subject string) (v schemas.Version, ok bool) {
	versions := x.views[subject].Versions
	if len(versions) == 0 {
		return v, false
	}
	return versions[max(0, len(versions)-1-x.random.IntN(4))], true
}

// drawSchema returns a recent schema or a new one, which may have a reference.
func (x *schemaWorkload) drawSchema() schemas.Schema {
	if len(x.recent) > 0 && engine.Chance(x.random, 40) {
		return x.recent[x.random.IntN(len(x.recent))]
	}
	if v, ok := x.drawVersion(x.drawSubject()); ok && engine.Chance(x.random, 20) {
		return x.invent([]schemas.Reference{{Name: "other", Subject: v.Subject, Version: v.Number, ID: v.ID}})
	}
	return x.invent(nil)
}

// invent returns a new schema. Its text is arbitrary, because the coordinator never parses it.
func (x *schemaWorkload) invent(references []schemas.Reference) schemas.Schema {
	x.invented++
	text := fmt.Sprintf("schema %d%*s", x.invented, x.random.IntN(200), "")
	s := schemas.Schema{Type: "AVRO", Text: text, References: references}
	s.Hash = schemacheck.Hash(&s)
	s.GUID = schemas.GUID(s.Hash[:])
	x.recent = append(x.recent[max(0, len(x.recent)-7):], s)
	return s
}

// register reads a subject and registers a schema, or at times uses an earlier read.
func (c *schemaClient) register(subject string) {
	propose := func(view schemas.Response) {
		if view.Err != nil {
			c.repeat()
			return
		}
		req := &schemas.Register{Subject: subject, Revision: view.Revision, Schema: c.drawSchema()}
		c.call(req, func(call *schemacheck.Call, resp schemas.Response) {
			switch {
			case resp.Err == nil:
				c.world.marks.count(MarkSchemaRegistered)
				c.history.CheckBasis(call, view.Versions)
			case errors.Is(resp.Err, schemas.ErrStale):
				c.world.marks.count(MarkSchemaStale)
			case errors.Is(resp.Err, schemas.ErrMode):
				c.callAndRepeat(&schemas.SetMode{Subject: subject})
				return
			}
			c.repeat()
		})
	}
	if engine.Chance(c.random, 15) {
		propose(c.views[subject])
		return
	}
	c.call(&schemas.GetSubject{Subject: subject}, func(_ *schemacheck.Call, view schemas.Response) { propose(view) })
}

// importSchema imports a schema under an ID that often has, or had, the same or another one.
func (c *schemaClient) importSchema(subject string) {
	req := &schemas.Import{Subject: subject, Deleted: engine.Chance(c.random, 20), AnyMode: engine.Chance(c.random, 80)}
	n := c.drawID()
	original, known := c.history.Schema(n)
	if req.Schema = original; !known || engine.Chance(c.random, 50) {
		req.Schema = c.drawSchema()
	}
	req.Schema.ID = n
	if v, ok := c.drawVersion(subject); ok && engine.Chance(c.random, 50) {
		req.Version = v.Number + c.random.Int32N(3)
	}
	send := func(*schemacheck.Call, schemas.Response) {
		c.call(req, func(_ *schemacheck.Call, resp schemas.Response) {
			if resp.Err == nil {
				c.world.marks.count(MarkSchemaImported)
			} else if errors.Is(resp.Err, schemas.ErrConflict) {
				c.world.marks.count(MarkSchemaConflict)
			}
			c.repeat()
		})
	}
	if req.AnyMode {
		send(nil, schemas.Response{})
		return
	}
	c.call(&schemas.SetMode{Subject: subject, Mode: schemas.ModeImport, Force: true}, send)
}

// delete soft-deletes a version or a subject, and then often deletes it permanently.
func (c *schemaClient) delete(subject string) {
	v, _ := c.drawVersion(subject) // without one, Number is AllVersions
	if engine.Chance(c.random, 10) {
		v.Number = []int32{schemas.AllVersions, schemas.LatestVersion}[c.random.IntN(2)]
	}
	c.call(&schemas.Delete{Subject: subject, Version: v.Number}, func(_ *schemacheck.Call, resp schemas.Response) {
		if errors.Is(resp.Err, schemas.ErrReferenced) {
			c.world.marks.count(MarkSchemaReferenced)
		}
		if engine.Chance(c.random, 40) {
			c.repeat()
			return
		}
		req := &schemas.Delete{Subject: subject, Version: v.Number, Permanent: true}
		c.call(req, func(_ *schemacheck.Call, resp schemas.Response) {
			for _, v := range resp.Versions {
				c.world.marks.count(MarkSchemaPurged)
				c.purged = append(c.purged, v.ID)
			}
			c.repeat()
		})
	})
}

func (c *schemaClient) callAndRepeat(req schemas.Request) {
	c.call(req, func(*schemacheck.Call, schemas.Response) { c.repeat() })
}

// insist repeats a request until it succeeds.
func (c *schemaClient) insist(req schemas.Request, done func()) {
	c.call(req, func(_ *schemacheck.Call, resp schemas.Response) {
		if resp.Err == nil {
			done()
			return
		}
		c.after(200*time.Millisecond, func() { c.insist(req, done) })
	})
}

// call sends a request and records it in the history. done is called once, with errLost after a
// timeout; a response that arrives later is still checked. A request or response is lost if its broker
// stops, and waits while that is paused.
func (c *schemaClient) call(req schemas.Request, done func(*schemacheck.Call, schemas.Response)) {
	w := c.world
	if c.broker == nil || engine.Chance(c.random, 10) {
		c.broker = w.cluster.brokers[c.random.IntN(len(w.cluster.brokers))]
	}
	b, instance, call, over := c.broker, c.broker.instance, c.history.Sent(c.name, req), false
	end := func(resp schemas.Response) {
		c.record(call, resp)
		if !over {
			over = true
			done(call, resp)
		}
	}
	if !b.Up() {
		c.after(100*time.Millisecond, func() { end(req.Refuse(errRefused)) })
		return
	}
	delay := func() time.Duration { return time.Duration(c.random.Int64N(int64(slowestWire))) }
	cancel := w.scheduler.At(c.scope, w.options.Patience+200*time.Millisecond, func() { end(req.Refuse(errLost)) })
	w.scheduler.At(instance, delay(), func() {
		b.node.Router().Schemas(req, func(resp schemas.Response) {
			w.scheduler.At(instance, delay(), func() {
				cancel()
				end(resp)
			})
		})
	})
}

// schemaRejections are the errors that valid requests get because of the registry's state.
var schemaRejections = []error{
	schemas.ErrSubjectNotFound, schemas.ErrVersionNotFound, schemas.ErrSoftDeleted, schemas.ErrNotSoftDeleted,
	schemas.ErrReferenced, schemas.ErrReference, schemas.ErrStale, schemas.ErrMode, schemas.ErrConflict,
}

// record passes the outcome of a call to the history, and remembers what later operations need.
func (c *schemaClient) record(call *schemacheck.Call, resp schemas.Response) {
	w := c.world
	w.trace.MixBytes(schemas.EncodeResponse(resp))
	if subject, _ := call.Target(); subject != "" {
		w.trace.Event(c.name, "schemas", "%v", schemaOutcome{call.Request(), resp})
	}
	switch {
	case resp.Err == nil:
		c.history.Succeeded(call, resp)
		if req, ok := call.Request().(*schemas.GetSubject); ok {
			c.views[req.Subject] = resp
		}
		for _, v := range resp.Versions {
			c.highestID = max(c.highestID, v.ID)
		}
	case slices.ContainsFunc(schemaRejections, func(err error) bool { return errors.Is(resp.Err, err) }):
		c.history.Rejected(call)
	case errors.Is(resp.Err, errRefused):
		c.history.Rejected(call)
		c.broker = nil
	case errors.Is(resp.Err, errLost):
		c.broker = nil
	default:
		c.broker = nil
		code, _ := exchange.CodeOf(resp.Err)
		if code == protocol.CodeInternal || code == protocol.CodeMalformed {
			w.violate(oracle.NewViolation("refused", "a valid request of %s failed: %v", c.name, resp.Err))
		}
		if kind, _ := code.Kind(); kind.Outcome == protocol.NotDone {
			c.history.Rejected(call)
		}
	}
}

// schemaOutcome describes a write and its response in the trace.
type schemaOutcome struct {
	request  schemas.Request
	response schemas.Response
}

func (o schemaOutcome) String() (s string) {
	switch req := o.request.(type) {
	case *schemas.Register:
		s = fmt.Sprintf("register %x in %s at revision %d:", req.Schema.Hash[:4], req.Subject, req.Revision)
	case *schemas.Import:
		s = fmt.Sprintf("import %x with ID %d as version %d of %s:",
			req.Schema.Hash[:4], req.Schema.ID, req.Version, req.Subject)
	case *schemas.Delete:
		s = fmt.Sprintf("delete version %d of %s (permanent: %v):", req.Version, req.Subject, req.Permanent)
	}
	if o.response.Err != nil {
		return fmt.Sprint(s, " ", o.response.Err)
	}
	for _, v := range o.response.Versions {
		s += fmt.Sprintf(" version %d, ID %d;", v.Number, v.ID)
	}
	return s[:len(s)-1]
}
