package simulation

import (
	"strconv"

	"troupe/partitions/schemas"
	"troupe/simulation/internal/schemacheck"
)

// subjectRetirement is the state with which a long run deletes old subjects.
type subjectRetirement struct {
	// firsts has the number of the oldest subject in use after each of the last turns, newest first. A
	// subject is deleted only when no write to it can be in flight.
	firsts [maxInFlight/archiveEvery + 1]int
	next   int      // the first subject that is not retired
	idle   []string // retired subjects that may have versions, and are not being deleted
}

// oldSubjects is how many subjects a long run keeps in use besides the current ones.
const oldSubjects = 5

// retire takes old subjects out of use, and deletes those that have been so for a while.
func (x *schemaWorkload) retire() {
	r := &x.retirement
	copy(r.firsts[1:], r.firsts[:])
	r.firsts[0] = max(0, x.operations/operationsPerSubject-oldSubjects)
	for ; r.next < r.firsts[len(r.firsts)-1]; r.next++ {
		r.idle = append(r.idle, "subject-"+strconv.Itoa(r.next))
	}
	subjects := r.idle
	r.idle = nil
	for _, subject := range subjects {
		c := &schemaClient{schemaWorkload: x, name: "schema-cleaner"}
		c.call(&schemas.GetSubject{Subject: subject}, func(_ *schemacheck.Call, view schemas.Response) {
			if view.Err == nil && len(view.Versions) == 0 {
				x.world.scheduler.At(x.world.cluster.scope, maxInFlight, func() { c.forget(subject) })
				return
			}
			c.call(&schemas.SetMode{Subject: subject}, func(*schemacheck.Call, schemas.Response) {
				c.purge(subject, view.Versions)
			})
		})
	}
}

// purge tries once to delete each version permanently. That fails while another one refers to it.
func (c *schemaClient) purge(subject string, versions []schemas.Version) {
	if len(versions) == 0 || !c.world.load {
		c.retirement.idle = append(c.retirement.idle, subject)
		return
	}
	last := len(versions) - 1
	c.call(&schemas.Delete{Subject: subject, Version: versions[last].Number}, func(*schemacheck.Call, schemas.Response) {
		req := &schemas.Delete{Subject: subject, Version: versions[last].Number, Permanent: true}
		c.call(req, func(*schemacheck.Call, schemas.Response) { c.purge(subject, versions[:last]) })
	})
}

// forget drops what is known of an empty subject.
func (x *schemaWorkload) forget(subject string) {
	x.history.Forget(subject)
	delete(x.views, subject)
}
