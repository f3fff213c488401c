package broker

import (
	"io"
	"log/slog"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
)

// newLog returns the broker's logger. By default it writes text to a terminal and JSON elsewhere.
func newLog(out io.Writer, c config.Log) *slog.Logger {
	var options slog.HandlerOptions
	level := new(slog.LevelVar)
	if err := level.UnmarshalText([]byte(c.Level)); err != nil {
		panic("bug: the configuration check accepted an invalid log level: " + c.Level)
	}
	options.Level = level
	if c.Format == "text" || c.Format == "auto" && terminal.IsTerminal(out) {
		return slog.New(slog.NewTextHandler(out, &options))
	}
	return slog.New(slog.NewJSONHandler(out, &options))
}
