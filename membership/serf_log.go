package membership

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
)

// serfLog logs the lines of serf and memberlist at debug level, because most repeat themselves with every packet. It also looks in them for programs
// with another secret or none: the two libraries tell of those nowhere else.
type serfLog struct {
	log      *slog.Logger
	stranger func(address string)
}

// secretLines are parts of log lines, and of errors of a join, that mean another secret.
var secretLines = []string{
	"no installed keys could decrypt the message",
	"encryption is configured but remote state is not encrypted",
	"remote state is encrypted and encryption is not configured",
	"Decrypt packet failed",
}

var fromAddress = regexp.MustCompile(`from=(\S+)`)

// Write takes one line.
func (j serfLog) Write(line []byte) (int, error) {
	text := string(bytes.TrimSpace(line))
	if ofSecret(text) {
		if from := fromAddress.FindStringSubmatch(text); from != nil {
			j.stranger(from[1])
		}
	}
	if j.log.Enabled(context.Background(), slog.LevelDebug) {
		level := "INFO"
		if rest, found := strings.CutPrefix(text, "["); found {
			if at := strings.IndexByte(rest, ']'); at > 0 {
				level, text = rest[:at], strings.TrimSpace(rest[at+1:])
			}
		}
		j.log.Debug(text, "gossip_level", level)
	}
	return len(line), nil
}

func ofSecret(text string) bool {
	for _, part := range secretLines {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}

// joinError turns a failed join into an error of this package where there is one, and else shortens serf's text.
func joinError(address string, err error) error {
	text := err.Error()
	switch {
	case ofSecret(text):
		return fmt.Errorf("%s: %w", address, ErrSecret)
	case strings.Contains(text, "invalid msgType"):
		return fmt.Errorf("%s: not a gossip port", address)
	}
	return fmt.Errorf("%s: %s", address, strings.TrimPrefix(lastLine(text), "failed to join "+address+": "))
}

// lastLine returns the last cause in an error that lists several attempts below a headline.
func lastLine(text string) string {
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
	return strings.TrimLeft(lines[len(lines)-1], "\t *")
}
