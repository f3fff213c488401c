package access

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"troupe/partitions/catalog"
)

// auditInterval is the minimum time between two log lines for the same event, so that a client that
// repeats it for days cannot fill the disk.
const auditInterval = time.Minute

// maxAuditEvents bounds the number of distinct events that are tracked.
const maxAuditEvents = 4096

// Audit logs logins, denied requests and changes. The details are in the group "audit" of each
// line, and never include a password, a token or a key. A nil Audit logs nothing.
type Audit struct {
	log *slog.Logger

	mu     sync.Mutex
	events map[event]*eventCount
}

// event is the key by which log lines are rate-limited. It excludes names that a client can choose
// freely, or each name would get its own line.
type event struct {
	what, user, client string
	topic              string // only of an existing topic
	cause              tokenCause
	operation          catalog.Operation
	resource           catalog.ResourceType
}

// eventCount counts the occurrences of an event since it was last logged.
type eventCount struct {
	written time.Duration
	times   int
}

// NewAudit returns an audit that writes to a log.
func NewAudit(log *slog.Logger) *Audit {
	return &Audit{log: log, events: map[event]*eventCount{}}
}

// count logs the first occurrence of an event, and later ones at most once per auditInterval.
func (a *Audit) count(now time.Duration, e event, level slog.Level, attributes ...any) {
	if a == nil {
		return
	}
	a.mu.Lock()
	t := a.events[e]
	if t == nil {
		if len(a.events) >= maxAuditEvents {
			clear(a.events)
		}
		t = &eventCount{written: now - auditInterval}
		a.events[e] = t
	}
	t.times++
	times := t.times
	due := now-t.written >= auditInterval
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

// TellRefusal logs that the client was denied a permission.
func (i *Identity) TellRefusal(now time.Duration, d *Denied) {
	e := i.event("authorization denied")
	e.operation, e.resource = d.Operation, d.Resource
	i.policy.Audit.count(now, e, slog.LevelWarn, "operation", d.Operation.String(), "resource", d.Resource.String(), "name", truncate(d.Name))
}

// TellCertificate logs the client's login, if it logged in with a certificate.
func (i *Identity) TellCertificate(now time.Duration) {
	if i.user.Load().certified {
		i.policy.Audit.count(now, i.event("login succeeded"), slog.LevelInfo, "mechanism", "certificate")
	}
}

// TellMissingLogin logs that the client sent a request without logging in.
func (i *Identity) TellMissingLogin(now time.Duration, request string) {
	attributes := []any{"request", request}
	if err := i.peer.Unnamed; err != nil {
		attributes = append(attributes, "certificate", err.Error())
	}
	i.policy.Audit.count(now, i.event("unauthenticated request rejected"), slog.LevelWarn, attributes...)
}

// TellChange logs a change that the client has made. attributes are slog key-value pairs.
func (i *Identity) TellChange(what string, attributes ...any) {
	if a := i.policy.Audit; a != nil {
		a.log.Info(what, slog.Group("audit", append([]any{"user", i.User(), "client", i.peer.Host}, attributes...)...))
	}
}

// TellRoutineChange logs a change that clients make to an existing topic all the time, at most once per
// auditInterval.
func (i *Identity) TellRoutineChange(now time.Duration, what, topic string, attributes ...any) {
	e := i.event(what)
	e.topic = topic
	i.policy.Audit.count(now, e, slog.LevelInfo, append([]any{"topic", topic}, attributes...)...)
}

// Audited reports whether the client's changes are logged.
func (i *Identity) Audited() bool { return i != nil && i.policy.Audit != nil }
