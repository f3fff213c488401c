package access

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"troupe/partitions/catalog"
)

// auditEvery is the least time between two lines about the same: a client that does it again and again for days must not fill the disk.
const auditEvery = time.Minute

// mostAudited bounds what is remembered of lines that were written.
const mostAudited = 4096

// Audit tells the log who logs in, who is refused what, and who changes what. What is told stands in the group "audit" of each line; no
// password and no key is among it. nil tells nothing.
type Audit struct {
	log *slog.Logger

	mu     sync.Mutex
	events map[event]*tally
}

// event is what a line is about. Names that a client is free to choose are no part of it, or each would have a line of its own.
type event struct {
	what, user, client string
	operation          catalog.Operation
	resource           catalog.ResourceType
}

// tally counts an event since the last line about it.
type tally struct {
	written time.Duration
	times   int
}

// NewAudit returns an audit that writes to a log.
func NewAudit(log *slog.Logger) *Audit {
	return &Audit{log: log, events: map[event]*tally{}}
}

// count writes a line about the first event of its kind, and one a minute about those that follow.
func (a *Audit) count(now time.Duration, e event, level slog.Level, attributes ...any) {
	if a == nil {
		return
	}
	a.mu.Lock()
	t := a.events[e]
	if t == nil {
		if len(a.events) >= mostAudited {
			clear(a.events)
		}
		t = &tally{written: now - auditEvery}
		a.events[e] = t
	}
	t.times++
	times := t.times
	due := now-t.written >= auditEvery
	if due {
		t.written, t.times = now, 0
	}
	a.mu.Unlock()
	if due {
		a.log.Log(context.Background(), level, e.what, slog.Group("audit", append([]any{"user", e.user, "client", e.client, "times", times}, attributes...)...))
	}
}

func (i *Identity) event(what string) event {
	return event{what: what, user: i.User(), client: i.peer.Host}
}

// TellRefusal tells that the client was refused something.
func (i *Identity) TellRefusal(now time.Duration, d *Denied) {
	e := i.event("authorization denied")
	e.operation, e.resource = d.Operation, d.Resource
	i.policy.Audit.count(now, e, slog.LevelWarn, "operation", d.Operation.String(), "resource", d.Resource.String(), "name", cut(d.Name))
}

// TellCertificate tells that the client has logged in by a certificate, if it has.
func (i *Identity) TellCertificate(now time.Duration) {
	if i.user.Load().certified {
		i.policy.Audit.count(now, i.event("login succeeded"), slog.LevelInfo, "mechanism", "certificate")
	}
}

// TellMissingLogin tells that the client asked for something without a login.
func (i *Identity) TellMissingLogin(now time.Duration, request string) {
	attributes := []any{"request", request}
	if err := i.peer.Unnamed; err != nil {
		attributes = append(attributes, "certificate", err.Error())
	}
	i.policy.Audit.count(now, i.event("unauthenticated request rejected"), slog.LevelWarn, attributes...)
}

// TellChange tells what the client has changed; attributes say more.
func (i *Identity) TellChange(what string, attributes ...any) {
	if a := i.policy.Audit; a != nil {
		a.log.Info(what, slog.Group("audit", append([]any{"user", i.User(), "client", i.peer.Host}, attributes...)...))
	}
}
