package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

func queueCreateCommand(s *cli.Session) *cobra.Command {
	var (
		topics      []string
		from        string
		ifNotExists bool
	)
	command := &cobra.Command{
		Use:   "create QUEUE",
		Short: "Create a queue",
		Long: `Create a queue that delivers the records of existing topics. If the default settings are enough, you can
skip this command: the first worker creates the queue, unless the topic has a scheduled one.

A failed record is retried for about half an hour, unless you set --backoff or --max-deliveries. Without --dead-letters,
the queue then keeps it for "troupe queue redrive", and only counts a record that a worker rejects.

The queue delivers only committed records. To include those of open and aborted transactions, pass
--set share.isolation.level=read_uncommitted.

` + scheduleHelp + "\n\n" + queueSettingsHelp,
		Example: `  troupe queue create mail --topic jobs --dead-letters jobs.dead
  troupe queue create ledger --topic payments --order key --from end
  troupe queue create reminders --topic later --scheduled --max-delay 30d`,
		Args:              oneQueue,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, arguments []string) error {
			if len(topics) == 0 {
				return terminal.Usagef("specify the topic that the queue reads with --topic")
			}
			settings, err := queueSettingsOf(c)
			if err != nil {
				return err
			}
			if c.Flags().Changed("from") {
				policy, ok := map[string]string{"start": "earliest", "end": "latest"}[from]
				if !ok {
					return terminal.Usagef("invalid value %q for --from: must be start or end; for another position, "+
						"run `troupe queue reset` afterwards", from)
				}
				if _, twice := settings[catalog.QueueOffsetReset]; twice {
					return terminal.Usagef("--from and --set %s cannot be used together", catalog.QueueOffsetReset)
				}
				settings[catalog.QueueOffsetReset] = policy
			}
			maxDelay, err := maxDelayOf(c)
			if err != nil {
				return err
			} else if maxDelay > 0 && !catalog.Scheduled(settings) {
				return errUnscheduled
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return createQueue(c.Context(), s, broker, arguments[0], topics, settings, maxDelay, ifNotExists)
			})
		},
	}
	command.Flags().StringSliceVar(&topics, "topic", nil, "`TOPIC` to read (required, repeatable)")
	command.Flags().StringVar(&from, "from", "start", "start position: start or end")
	command.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if the queue already exists, unless it lacks the requested schedule")
	addQueueSettingFlags(s, command)
	s.CompleteTopicFlag(command, "topic")
	cli.CompleteWords(command, "from", "start", "end")
	return command
}

func createQueue(ctx context.Context, s *cli.Session, broker *client.Client, name string, topics []string,
	settings map[string]string, maxDelay time.Duration, ifNotExists bool) error {
	created, err := broker.CreateQueue(ctx, name, topics, settings)
	existed := ifNotExists && errors.Is(err, client.CodeQueueExists)
	var limits []delayLimit
	if err == nil {
		limits, err = raiseDelayLimits(ctx, s, broker, created, maxDelay)
	} else if existed && catalog.Scheduled(settings) {
		if err := checkExistingSchedule(ctx, broker, name, settings); err != nil {
			return err
		}
	}
	switch {
	case err != nil && !existed:
		return err
	case s.Output == "json":
		return s.JSON(withDelayLimits(map[string]any{"queue": name, "created": !existed}, limits))
	case existed:
		return s.Printf("queue %s already exists; nothing changed\n", view.Printable(name))
	}
	dead := "it has no dead-letter topic, so records that a worker rejects are skipped"
	topic := cmp.Or(settings[catalog.QueueDeadLetterTopic], created.Settings[catalog.QueueDeadLetterTopic])
	if topic != "" {
		dead = "dead letters go to " + topic
	} else if cluster, err := broker.DescribeCluster(ctx); err == nil && cluster.Level < int64(catalog.SafeDefaults) {
		dead += fmt.Sprintf(", and below feature level %d so are those that fail too often", catalog.SafeDefaults)
	}
	err = s.Printf("created queue %s on %s; %s\n", view.Printable(name), view.TopicsText(topics), dead)
	printDelayLimits(s, limits)
	return err
}
