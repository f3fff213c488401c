package records

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/position"
	"troupe/partitions/catalog"
	"troupe/partitions/queues"
)

// dueTime holds the flags --in and --at of produce.
type dueTime struct {
	inText, atText string
	// These are set by parse.
	given bool
	in    time.Duration
	at    time.Time
}

func (d *dueTime) register(command *cobra.Command) {
	command.Flags().StringVar(&d.inText, "in", "",
		"make each record due this `DURATION` after it is read, such as 90s, 2h or 3d; for a scheduled queue")
	command.Flags().StringVar(&d.atText, "at", "",
		"make the records due at this `TIME`, such as 09:00 (the next one) or 2030-05-17T09:00Z; for a scheduled queue")
}

func (d *dueTime) parse(c *cobra.Command, now time.Time) (err error) {
	in, at := c.Flags().Changed("in"), c.Flags().Changed("at")
	switch d.given = in || at; {
	case in && at:
		return terminal.Usagef("--in and --at cannot be used together")
	case in:
		if d.in, err = position.ParseDuration(d.inText); err != nil || d.in < 0 || d.in > queues.MaxScheduleDelay {
			return terminal.Usagef("invalid value %q for --in: must be a duration up to 366d, such as 90s, 2h or 3d", d.inText)
		}
	case at:
		switch d.at, err = position.ParseUpcoming(d.atText, cli.InKnownZone(now)); {
		case errors.Is(err, position.ErrSyntax):
			return terminal.Usagef("invalid value %q for --at: must be a time such as 09:00, \"2030-05-17 09:00\" or "+
				"2030-05-17T09:00:00Z", d.atText)
		case err != nil:
			return terminal.Usagef("invalid value %q for --at: %v", d.atText, err)
		case now.Sub(d.at) > time.Minute:
			return terminal.Usagef("invalid value %q for --at: that was %s ago; check the date and the time zone",
				d.atText, view.ShortDuration(now.Sub(d.at)))
		}
	}
	return nil
}

// stamp sets the timestamp of a record that has just been read.
func (d *dueTime) stamp(r *client.Record) {
	if !d.given {
		return
	}
	if r.Timestamp = d.at; d.at.IsZero() {
		r.Timestamp = time.Now().Add(d.in)
	}
}

// checkQueues fails unless a queue of the topic would wait for the due time.
func (d *dueTime) checkQueues(ctx context.Context, s *cli.Session, broker *client.Client, topic string) error {
	if !d.given {
		return nil
	}
	dueTimes, err := dueTimesOf(ctx, broker, topic)
	if err == nil && dueTimes != catalog.DueTimesHonored {
		// The broker may not know a new queue yet. Listing queues makes it catch up.
		_, _ = broker.ListQueues(ctx)
		dueTimes, err = dueTimesOf(ctx, broker, topic)
	}
	if err != nil {
		return err
	}
	if dueTimes == "" {
		fmt.Fprintf(s.Problems, "warning: the broker is too old to confirm that a queue of topic %s waits for the due time\n", topic)
	}
	if err := dueTimes.Refusal(topic); err != nil {
		return fmt.Errorf("nothing was written: %w", err)
	}
	return nil
}

func dueTimesOf(ctx context.Context, broker *client.Client, topic string) (catalog.DueTimes, error) {
	described, err := broker.DescribePartitions(ctx, topic, 1<<30) // no partition, so that no leader is needed
	if err != nil {
		return "", err
	}
	return catalog.DueTimes(described.DueTimes), nil
}
