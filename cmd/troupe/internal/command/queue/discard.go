package queue

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

func queueDiscardCommand(s *cli.Session) *cobra.Command {
	var filter letterFilter
	var all, dryRun bool
	command := &cobra.Command{
		Use:   "discard QUEUE",
		Short: "Give up on dead records, so that no redrive retries them",
		Long: `Give up on some of a queue's dead records. "troupe queue dead" no longer lists them, and no redrive retries them.
This cannot be undone, but their dead letters stay in the dead-letter topic.`,
		Example: `  troupe queue discard mail --record jobs/0@17
  troupe queue discard mail --reason 'no address' --dry-run`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := filter.parse(c); err != nil {
				return err
			}
			if all == filter.given {
				return terminal.Usagef("choose records with --record, --reason or --key, or else use --all")
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				letters, err := filter.choose(c.Context(), broker, arguments[0])
				if err != nil {
					return err
				}
				n, verb := int64(len(letters)), "would discard"
				if !dryRun {
					verb = "discarded"
					n, err = broker.DiscardLetters(c.Context(), arguments[0], letters)
				}
				if s.Output == "json" {
					return errors.Join(err, s.JSON(map[string]any{"queue": arguments[0], "discarded": n, "dry_run": dryRun}))
				}
				fmt.Fprintf(s.Out, "%s %s of queue %s\n", verb, terminal.Plural(n, "dead record"), view.Printable(arguments[0]))
				return err
			})
		},
	}
	filter.register(command)
	command.Flags().BoolVar(&all, "all", false, "discard all dead records")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "count the records, and change nothing")
	return command
}
