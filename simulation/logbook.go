package simulation

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"troupe/partitions"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// logbook is a slog handler that writes a broker's log to the trace. A logged panic fails the run
// unless it was injected, because no simulated fault may cause one.
type logbook struct {
	broker string
	trace  *engine.Trace
	// registered reports whether the broker is, or may be, a member of the cluster. A broker that
	// went down before it was registered does not hold back the feature level, and may return to a
	// cluster for which it is too old.
	registered func() bool
	marks      *Marks
	check      func(attributes string)
}

// loggedMarks has the marks that show only in a broker's log, by message.
var loggedMarks = map[string]Mark{
	"slow broker demoted": MarkDemotedSlow, "broker is no longer demoted for slowness": MarkPromoted,
	"the link to a running broker is broken; transferring leadership where possible": MarkLinkBroken,
	"rebuilding a damaged part of the index by key from the log":                     MarkKeyFileRebuilt,
}

// Enabled enables all levels.
func (logbook) Enabled(context.Context, slog.Level) bool { return true }

// Handle adds a record to the trace.
func (l logbook) Handle(_ context.Context, r slog.Record) error {
	var b strings.Builder
	var reason any = r.Message
	r.Attrs(func(a slog.Attr) bool {
		if a.Key != "stack" || r.Message == "panic" && l.trace.On() && !injected(reason) {
			if a.Key == "reason" {
				reason = a.Value.Any()
			}
			b.WriteString("  " + a.Key + "=" + a.Value.String())
		}
		return true
	})
	l.trace.Event(l.broker, "log "+strings.ToLower(r.Level.String()), "%s%s", r.Message, b.String())
	if mark, found := loggedMarks[r.Message]; found {
		l.marks.count(mark)
	}
	if r.Message == "planned" && strings.Contains(b.String(), "disk space") {
		l.marks.count(MarkMovedForSpace)
	}
	if injected(reason) {
		return nil
	}
	if err, ok := reason.(error); ok && errors.Is(err, partitions.ErrNewer) {
		if !l.registered() {
			return nil
		}
		l.trace.Raise(oracle.NewViolation("newer-met", "%s stopped because it read data that requires a newer version: %v",
			l.broker, err))
		return nil
	}
	l.check(b.String())
	text, _, _ := strings.Cut(b.String(), "the catalog is unavailable") // the rest is not about the store
	if strings.Contains(text, simulatedBucket) && strings.Contains(text, partitions.ErrDamaged.Error()) {
		l.trace.Raise(oracle.NewViolation("false-damage", "%s took a fault of the store for damage:%s", l.broker, text))
	}
	if r.Message == "panic" || strings.HasPrefix(r.Message, "an actor failed") {
		l.trace.Raise(engine.ViolationOf(reason))
	}
	return nil
}

// checkLogged fails the run if a broker logs a quarantine without a cause.
func (b *Broker) checkLogged(text string) {
	switch w := b.world; {
	case w.rollback != nil:
	case strings.Contains(text, partitions.ErrDiverged.Error()):
		w.trace.Raise(oracle.NewViolation("false-quarantine", "%s:%s", b.name, text))
	case strings.Contains(text, partitions.ErrLostEntries.Error()) && !b.hasTornReplica():
		w.trace.Raise(oracle.NewViolation("entries-lost", "%s:%s", b.name, text))
	}
}

// injected reports whether the reason of a logged failure is an injected panic.
func injected(reason any) bool {
	err, ok := reason.(error)
	return ok && errors.Is(err, errInjected)
}

// WithAttrs ignores attributes that are common to all records.
func (l logbook) WithAttrs([]slog.Attr) slog.Handler { return l }

// WithGroup ignores the group.
func (l logbook) WithGroup(string) slog.Handler { return l }
