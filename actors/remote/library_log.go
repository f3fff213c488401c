package remote

import (
	"context"
	"log/slog"
)

// libraryLog demotes the library's log to debug level. Each of its problems ends a stream, which
// this package logs with the peer's name and a remedy.
func libraryLog(log *slog.Logger) *slog.Logger {
	return slog.New(libraryHandler{log.With("library", "protoactor").Handler()})
}

type libraryHandler struct{ slog.Handler }

// Enabled implements slog.Handler.
func (h libraryHandler) Enabled(c context.Context, _ slog.Level) bool {
	return h.Handler.Enabled(c, slog.LevelDebug)
}

// Handle implements slog.Handler.
func (h libraryHandler) Handle(c context.Context, r slog.Record) error {
	r.Level = slog.LevelDebug
	return h.Handler.Handle(c, r)
}

// WithAttrs implements slog.Handler.
func (h libraryHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return libraryHandler{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h libraryHandler) WithGroup(name string) slog.Handler {
	return libraryHandler{h.Handler.WithGroup(name)}
}
