package queue

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/loss"
	"troupe/gateway/tools/position"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/queues"
)

const scheduleHelp = `With --scheduled, a record's timestamp is its due time, and no worker gets it earlier. Any producer can set the
timestamp; "troupe produce" has --in and --at. Topics accept timestamps up to an hour ahead, unless you pass
--max-delay, which needs the alter-configs permission on them. A reader that copies timestamps to other topics, as
Kafka Streams does, needs the same message.timestamp.after.max.ms there.`

// clockAllowance is added to --max-delay, for producers whose clocks are ahead.
const clockAllowance = time.Minute

func addScheduleFlags(command *cobra.Command) {
	command.Flags().Bool("scheduled", false, "deliver each record no earlier than its timestamp")
	command.Flags().String("max-delay", "",
		"let the queue's topics accept due times up to this `DURATION` ahead, such as 30d; at most 366d (default 1h)")
}

// addScheduleSetting adds the setting of --scheduled.
func addScheduleSetting(c *cobra.Command, settings map[string]string) error {
	if !c.Flags().Changed("scheduled") {
		return nil
	}
	if _, twice := settings[catalog.QueueSchedule]; twice {
		return terminal.Usagef("--scheduled and --set %s cannot be used together", catalog.QueueSchedule)
	}
	settings[catalog.QueueSchedule] = "none"
	if on, _ := c.Flags().GetBool("scheduled"); on {
		settings[catalog.QueueSchedule] = catalog.ScheduleByTimestamp
	}
	return nil
}

// maxDelayOf returns the value of --max-delay, or 0.
func maxDelayOf(c *cobra.Command) (time.Duration, error) {
	if !c.Flags().Changed("max-delay") {
		return 0, nil
	}
	text := c.Flags().Lookup("max-delay").Value.String()
	d, err := position.ParseDuration(text)
	if err != nil || d <= 0 || d > queues.MaxScheduleDelay {
		return 0, terminal.Usagef("invalid value %q for --max-delay: must be a duration up to 366d, such as 12h or 30d", text)
	}
	return d, nil
}

var errUnscheduled = terminal.Usagef("--max-delay needs a scheduled queue; add --scheduled")

// checkExistingSchedule fails if a queue would deliver records sooner than the requested settings allow.
func checkExistingSchedule(ctx context.Context, broker *client.Client, name string, requested map[string]string) error {
	existing, err := broker.DescribeQueue(ctx, name)
	if err != nil || !catalog.DeliversSooner(requested, existing.Settings) {
		return err
	}
	return fmt.Errorf("queue %[1]s already exists, but would deliver records sooner than you asked; give it the "+
		"schedule with `troupe queue alter %[1]s` and --scheduled or --delay", view.Printable(name))
}

// delayLimit is the outcome of --max-delay for a topic.
type delayLimit struct {
	Topic  string `json:"topic"`
	Millis int64  `json:"max_delay_ms"` // -1 for no limit
	Raised bool   `json:"raised"`
	// Rate is the topic's average in bytes per second, or 0 if it is unknown.
	Rate int64 `json:"bytes_per_second"`
	// Cost is what one copy of the topic grows by at that rate while a record waits for the whole delay.
	Cost int64 `json:"held_bytes"`

	delay time.Duration
}

// raiseDelayLimits lets the topics of a queue accept timestamps up to a delay ahead, unless that is 0.
func raiseDelayLimits(ctx context.Context, s *cli.Session, broker *client.Client, q *client.QueueInfo,
	delay time.Duration) ([]delayLimit, error) {
	var limits []delayLimit
	for i := 0; delay > 0 && i < len(q.Topics); i++ {
		limit, err := raiseDelayLimit(ctx, broker, q.Topics[i], delay)
		if err != nil {
			return nil, fmt.Errorf("queue %s has its settings, but topic %s does not accept the longer delay yet; "+
				"repeat --max-delay with `troupe queue alter`: %w", view.Printable(q.Queue), q.Topics[i], err)
		}
		limits = append(limits, limit)
	}
	warnOfStreams(ctx, s, broker, limits)
	return limits, nil
}

// warnOfStreams names the streams groups that read a topic whose limit was raised. It skips those that it
// cannot describe.
func warnOfStreams(ctx context.Context, s *cli.Session, broker *client.Client, limits []delayLimit) {
	raised := slices.DeleteFunc(slices.Clone(limits), func(l delayLimit) bool { return !l.Raised })
	if len(raised) == 0 {
		return
	}
	all, _ := broker.ListGroups(ctx)
	for _, listed := range all {
		if listed.Kind != groups.Streams.String() {
			continue
		}
		g, err := broker.DescribeGroup(ctx, listed.Group)
		for _, l := range raised {
			if err == nil && g.Streams != nil && slices.Contains(g.Streams.Inputs, l.Topic) {
				fmt.Fprintf(s.Problems, "warning: streams group %s reads topic %s, and fails at a due time that a topic it "+
					"writes rejects; set %s=%d on its changelogs, repartition topics and outputs\n",
					view.Printable(listed.Group), l.Topic, catalog.MaxTimestampAhead, l.Millis)
			}
		}
	}
}

func raiseDelayLimit(ctx context.Context, broker *client.Client, topic string, delay time.Duration) (delayLimit, error) {
	t, err := broker.DescribeTopic(ctx, topic)
	if err != nil {
		return delayLimit{}, err
	}
	l := delayLimit{Topic: topic, Millis: -1, Rate: averageRate(t, time.Now()), delay: delay}
	l.Cost = int64(min(float64(l.Rate)*delay.Seconds(), math.MaxInt64/2))
	settings, wanted := loss.Settings(t).Effective(), (delay + clockAllowance).Milliseconds()
	if settings.BoundAhead {
		l.Millis = settings.MostAhead
	}
	if t.SettingsHidden || settings.BoundAhead && settings.MostAhead < wanted {
		l.Millis, l.Raised = wanted, true
		_, err = broker.AlterTopic(ctx, topic, map[string]string{catalog.MaxTimestampAhead: strconv.FormatInt(wanted, 10)}, nil)
	}
	return l, err
}

// averageRate estimates the bytes per second that are written to a topic, from what it holds. It returns 0
// for a topic that is too new to tell.
func averageRate(t *protocol.DescribeTopicResponse, now time.Time) int64 {
	age := now.Sub(time.UnixMilli(int64(t.Created)))
	if t.Created == 0 || age < time.Minute {
		return 0
	}
	var written float64
	for _, p := range t.Partitions {
		if kept := p.HighWatermark - p.LogStart; kept > 0 {
			bytes := p.Bytes
			if p.Tier != nil {
				bytes += p.Tier.Bytes
			}
			written += float64(bytes) * float64(p.HighWatermark) / float64(kept)
		}
	}
	return int64(written / age.Seconds())
}

// withDelayLimits adds the limits, if there are any, to a command's JSON output.
func withDelayLimits(output map[string]any, limits []delayLimit) map[string]any {
	if len(limits) > 0 {
		output["max_delay"] = limits
	}
	return output
}

func printDelayLimits(s *cli.Session, limits []delayLimit) {
	for _, l := range limits {
		state, span := "already accepts", delayText(l.delay)
		if l.Raised {
			state = "now accepts"
		}
		cost := display.BytesText(int64(1024*l.delay.Seconds())) + " for each KiB/s that is written"
		if l.Rate > 0 {
			cost = fmt.Sprintf("%s at its average rate of %s/s", display.BytesText(l.Cost), display.BytesText(l.Rate))
		}
		fmt.Fprintf(s.Out, "topic %s %s due times up to %s ahead\n", l.Topic, state, span)
		fmt.Fprintf(s.Out, "a waiting record keeps all later ones from expiring, so each copy of the topic can grow by %s\n", cost)
	}
}

// delayText formats a delay in days if it is a multiple of one.
func delayText(d time.Duration) string {
	if d%(24*time.Hour) == 0 {
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	}
	return view.ShortDuration(d)
}

// scheduleLine describes the records that a scheduled queue holds back.
func scheduleLine(c view.QueueCounts) string {
	line := "scheduled: " + display.Plural(c.Scheduled, "record")
	switch {
	case c.Overdue > 0:
		line += fmt.Sprintf("; the first undelivered record was due at %s, %s ago", display.TimeText(c.NextDue),
			view.ShortDuration(time.Duration(c.Overdue)*time.Millisecond))
	case c.NextDue != 0:
		line += fmt.Sprintf("; the next is due at %s, in %s", display.TimeText(c.NextDue),
			view.ShortDuration(max(time.Until(time.UnixMilli(int64(c.NextDue))), 0)))
	}
	if c.HeldBytes > 0 {
		line += fmt.Sprintf("; about %s cannot expire meanwhile", display.BytesText(c.HeldBytes))
	}
	return line
}
