package view

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/id"
)

// Printable quotes client-supplied text if it could control a terminal or break a table. It returns
// "-" for empty text.
func Printable(text string) string {
	if text == "" {
		return "-"
	}
	if quoted := strconv.Quote(text); quoted[1:len(quoted)-1] != text {
		return quoted
	}
	return text
}

// PrintableSentence is Printable for a text that may have quotes of its own.
func PrintableSentence(text string) string {
	if bare := strings.ReplaceAll(text, `"`, ""); Printable(bare) == bare {
		return text
	}
	return Printable(text)
}

// LagText formats a lag in records, or returns "-" if it is unknown.
func LagText(n int64) string {
	if n < 0 {
		return "-"
	}
	return humanize.Comma(n)
}

// ShortDuration formats a duration in at most its two largest units.
func ShortDuration(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d/time.Hour%24)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d/time.Minute%60)
	case d >= time.Minute:
		return fmt.Sprintf("%dm%ds", d/time.Minute, d/time.Second%60)
	}
	return d.Round(100 * time.Millisecond).String()
}

// Offsets formats the offsets from first up to next as an inclusive range, such as "3 to 7".
func Offsets(first, next id.Offset) string {
	if first >= next {
		return "-"
	}
	return fmt.Sprintf("%d to %d", first, next-1)
}

// TopicsText lists topics in a sentence.
func TopicsText(topics []string) string {
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	switch len(topics) {
	case 0:
		return "no topics"
	case 1:
		return "topic " + topics[0]
	}
	return "topics " + strings.Join(topics, ", ")
}

// SubjectNames completes the name of a subject, and then that of a file.
func SubjectNames(s *cli.Session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) ([]string, error) {
		names, err := schemaclient.New(broker.CallRegistry).Subjects(ctx, false)
		return slices.DeleteFunc(names, func(name string) bool { return Printable(name) != name }), err
	}
	return s.Complete(list, cobra.ShellCompDirectiveDefault)
}

// ageOf returns the time since a broker's timestamp, or 0 if this machine's clock is behind it.
func ageOf(t id.Timestamp, now time.Time) time.Duration {
	return max(0, now.Sub(time.UnixMilli(int64(t))))
}

// MillisText formats a duration: to the millisecond below a second, otherwise to the second. It
// returns "-" for nil.
func MillisText(millis *int64) string {
	if millis == nil {
		return "-"
	}
	d := time.Duration(*millis) * time.Millisecond
	if d >= time.Second {
		d = d.Round(time.Second)
	}
	return d.String()
}

// FirstNames joins the first n names, and counts the others.
func FirstNames(names []string, n int) string {
	if len(names) <= n {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:n], ", "), len(names)-n)
}
