package membership

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
)

// serfLog logs the lines of serf and memberlist at debug level, because most repeat with every
// packet. It also scans them for senders with a different secret or none, which the libraries
// report nowhere else.
type serfLog struct {
	log      *slog.Logger
	stranger func(address string)
	tcpOnly  func(name string) // see tcpOnlyLine
}

// secretLines are substrings of log lines and join errors that indicate a different secret.
var secretLines = []string{
	"no installed keys could decrypt the message",
	"encryption is configured but remote state is not encrypted",
	"remote state is encrypted and encryption is not configured",
	"Decrypt packet failed",
}

var fromAddress = regexp.MustCompile(`from=(\S+)`)

// Write handles one log line.
func (j serfLog) Write(line []byte) (int, error) {
	text := string(bytes.TrimSpace(line))
	if isSecretMismatch(text) {
		if from := fromAddress.FindStringSubmatch(text); from != nil {
			j.stranger(from[1])
		}
	}
	if name := tcpOnlyLine.FindStringSubmatch(text); name != nil {
		j.tcpOnly(name[1])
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

func isSecretMismatch(text string) bool {
	for _, part := range secretLines {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}

// joinError converts a failed join to one of this package's errors if possible, and otherwise
// shortens serf's text.
func joinError(address string, err error) error {
	text := err.Error()
	switch {
	case isSecretMismatch(text):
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
