package topic

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
)

func topicUndeleteCommand(s *cli.Session) *cobra.Command {
	var req client.UndeleteTopicRequest
	command := &cobra.Command{
		Use:   "undelete TOPIC",
		Short: "Bring back a deleted topic",
		Long: `Bring back a deleted topic with its records, offsets, settings, tiered data, and the positions of its
groups and queues. This needs the permission to alter the cluster.

"troupe topic list --deleted" shows what can be undeleted. The cluster setting deleted.topic.retention.ms
says for how long.

A running producer usually creates a deleted topic again within seconds. With --replace, that topic gets
another name in the same step, and keeps its records. The command prints how to copy them over.

If another topic has had the name, running consumers could continue at their positions in that one. The
command then names them and stops. Stop them, undelete, and start them again. Most producers can keep running.
Afterwards it names the consumers that can still skip records, with the commands that prevent that.

ACLs and schema subjects go by name, so they do not follow a topic to a new one. The command stops if
users could read either topic who could not before.`,
		Example: `  troupe topic undelete orders
  troupe topic undelete orders --replace         # take the name back from a new topic
  troupe topic undelete orders --as orders-old   # leave the name to the new topic`,
		Args: func(c *cobra.Command, arguments []string) error {
			switch {
			case req.Replace && req.NewName != "":
				return cli.Exitf(cli.ExitUsage, "--as and --replace exclude each other; --keep-as names the replaced topic")
			case !req.Replace && req.KeepAs != "":
				return cli.Exitf(cli.ExitUsage, "--keep-as needs --replace")
			}
			return cli.OneTopic(c, arguments)
		},
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			req.Topic = arguments[0]
			done, err := broker.UndeleteTopic(c.Context(), req)
			if err != nil {
				return explainUndelete(req, err)
			}
			return printUndeleted(c.Context(), s, broker, req, done)
		}),
	}
	idFlag(command, &req.TopicID)
	f := command.Flags()
	f.StringVar(&req.NewName, "as", "", "give the topic another name")
	f.BoolVar(&req.Replace, "replace", false, "if another topic has the name, rename that one")
	f.StringVar(&req.KeepAs, "keep-as", "", "with --replace, the other topic's new name (default: TOPIC-replaced-ID)")
	f.BoolVar(&req.AllowNewReaders, "accept-new-readers", false,
		"proceed even if users could read the topic who could not before")
	f.BoolVar(&req.AllowSkips, "accept-skips", false, "proceed even if running consumers may skip or repeat records")
	return command
}

func printUndeleted(ctx context.Context, s *cli.Session, broker *client.Client, req client.UndeleteTopicRequest,
	done *client.UndeleteTopicResponse) error {
	result := map[string]any{"topic": done.Topic, "id": done.TopicID.String(), "undeleted": true}
	text := "undeleted topic " + req.Topic
	if done.Topic != req.Topic {
		text += " as " + done.Topic
	}
	if done.Replaced != "" {
		copying := planCopy(ctx, broker, done)
		copying.Connection = s.ConnectionFlags()
		choices := copying.Choices()
		result["replaced"], result["copy_choices"] = done.Replaced, choices
		if len(choices) == 1 && len(choices[0].Commands) == 1 {
			result["copy_command"] = choices[0].Commands[0]
		}
		text += fmt.Sprintf("\nThe topic that had the name is now %s. ", done.Replaced)
		for _, choice := range choices {
			text += strings.Join(append([]string{choice.Text}, choice.Commands...), "\n\n  ") + "\n\n"
		}
		text += strings.Join(copying.Caveats(), "\n")
	}
	if done.Consumers != "" {
		result["consumers"] = done.Consumers
	}
	remedies := loss.Remedies(done, req.Topic, s.ConnectionFlags())
	if len(remedies) > 0 {
		result["remedies"] = remedies
	}
	if err := s.Resultf(result, "%s\n", text); err != nil {
		return err
	}
	if done.Replaced != "" {
		s.Statusf("%s", loss.ClientAdvice)
	}
	for _, r := range remedies {
		fmt.Fprintf(s.Problems, "\n%s\n", strings.Join(append([]string{r.Text}, r.Commands...), "\n  "))
	}
	warnings := loss.UndeleteWarnings(done)
	if done.Consumers != "" && !req.AllowSkips {
		return cli.Exitf(cli.ExitFailed, "the topic is back, but consumers started meanwhile; %s", strings.Join(warnings, "; "))
	}
	for _, w := range warnings {
		s.Statusf("warning: %s", w)
	}
	return nil
}

// planCopy describes the copy after a replacement, as far as the user may describe the topics.
func planCopy(ctx context.Context, broker *client.Client, done *client.UndeleteTopicResponse) loss.Copy {
	c := loss.Copy{From: done.Replaced, To: done.Topic, Compacted: true, Advice: done.Advice}
	if to, err := broker.DescribeTopic(ctx, c.To); err == nil {
		from, err := broker.DescribeTopic(ctx, c.From)
		c.Compacted, c.SameCount = to.Compacted, err == nil && len(from.Partitions) == len(to.Partitions)
		placement, _ := broker.KeyPlacement(ctx, c.To)
		c.Indexed = placement.Enforced()
	}
	return c
}

// explainUndelete adds the next step to the error of an undeletion.
func explainUndelete(req client.UndeleteTopicRequest, err error) error {
	var advice string
	switch exists := errors.Is(err, protocol.CodeTopicExists); {
	case exists && req.Replace:
		advice = "choose a free name with --keep-as (brokers below feature level 26 ignore --replace)"
	case exists && req.NewName == "":
		advice = "take the name back with --replace, which keeps both topics, or choose another name with --as"
	case exists:
		advice = "choose another name with --as"
	case errors.Is(err, protocol.CodeTopicGainsReaders):
		advice = "change the ACLs, choose another name, or add --accept-new-readers"
	case errors.Is(err, protocol.CodeTopicHasConsumers):
		advice = "nothing changed. Stop the topic's consumers, repeat this command, and start them again (a group " +
			"keeps a killed or static member until its session ends); or add --accept-skips"
	default:
		return explainDeleted(err)
	}
	return cli.Exitf(cli.ExitFailed, "%v; %s", err, advice)
}

// explainDeleted replaces the usual advice for a broker's error, which is about live topics.
func explainDeleted(err error) error {
	if errors.Is(err, protocol.CodeUnknownTopic) {
		return cli.Exitf(cli.ExitFailed, "%v", err)
	}
	return err
}
