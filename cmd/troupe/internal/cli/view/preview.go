package view

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/loss"
	"troupe/gateway/tools/task"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

const (
	// lookupTimeout limits each request that only a preview needs, so that an outage delays no command much.
	lookupTimeout = 3 * time.Second
	// previewItems limits the topics in a preview's text, and the groups and queues of each.
	previewItems = 5
)

// Preview says what a command destroys. It needs no permission: it omits what the user may not see.
type Preview struct {
	Durations   []string // how the command reads its durations
	Losses      []loss.Loss
	Recoverable bool // the records can be brought back
	DryRun      bool
	Groups      ExpiringGroups
}

// ExpiringGroups are the groups whose committed offsets a command deletes.
type ExpiringGroups struct {
	Names      []string `json:"names"`
	Incomplete bool     `json:"incomplete"` // some groups could not be checked
}

// previewGroups limits the expiring groups in a preview's text.
const previewGroups = 20

func (g ExpiringGroups) text() (text string) {
	var names []string
	for _, name := range g.Names {
		names = append(names, Printable(name))
	}
	if len(names) > 0 {
		text = fmt.Sprintf("this deletes the committed offsets of %s: %s\n",
			display.Plural(int64(len(names)), "idle group"), FirstNames(names, previewGroups))
	}
	if g.Incomplete {
		text += "this may delete the committed offsets of idle groups that could not be checked\n"
	}
	return text
}

// Run prints the preview and calls act, unless a person is asked and declines. act also runs in a dry
// run. Scripts get the preview on stderr, so that it does not change their output.
func (p *Preview) Run(ctx context.Context, s *cli.Session, broker *client.Client, act func() error) error {
	p.Losses = slices.DeleteFunc(append([]loss.Loss{}, p.Losses...), loss.Loss.None)
	slices.SortStableFunc(p.Losses, func(a, b loss.Loss) int { return cmp.Compare(b.Records, a.Records) })
	if err := task.Range(ctx, min(len(p.Losses), previewItems), previewItems, func(ctx context.Context, i int) error {
		if !p.Losses[i].Deleted {
			p.Losses[i].Uses = usesOf(ctx, broker, p.Losses[i].Topic)
		}
		return nil
	}); err != nil {
		return err
	}
	switch text := p.text(); {
	case s.Output == "json" || text == "":
	case p.DryRun:
		if err := act(); err != nil {
			return err
		}
		return s.Printf("\n%s", text)
	case (len(p.Losses) > 0 && !p.Recoverable || p.Groups.text() != "") && s.Asks():
		if err := s.Confirm(ctx, text+"Continue?"); err != nil {
			return err
		}
		if err := p.checkUnchanged(ctx, broker); err != nil {
			return err
		}
	default:
		fmt.Fprint(s.Problems, text)
	}
	return act()
}

// checkUnchanged fails if a name has come to mean another topic while the question was open.
func (p *Preview) checkUnchanged(ctx context.Context, broker *client.Client) error {
	return task.Each(ctx, p.Losses, cli.DescribeConcurrency, func(ctx context.Context, l loss.Loss) error {
		if l.Deleted {
			return nil
		}
		t, err := broker.DescribeTopic(ctx, l.Topic)
		if err == nil && t.TopicID != l.TopicID {
			err = fmt.Errorf("topic %s was created again meanwhile; nothing changed", l.Topic)
		}
		return err
	})
}

func (p *Preview) text() string {
	var b strings.Builder
	for _, line := range p.Durations {
		fmt.Fprintln(&b, line)
	}
	verb := "permanently deletes"
	if p.Recoverable {
		verb = "deletes"
	}
	var others int64
	for i, l := range p.Losses {
		if i >= previewItems {
			others += l.Records
			continue
		}
		fmt.Fprintf(&b, "this %s %v\n", verb, l)
		for _, use := range l.Uses {
			fmt.Fprintf(&b, "  %s\n", use)
		}
	}
	if n := len(p.Losses) - previewItems; n > 0 {
		fmt.Fprintf(&b, "and about %s in %s\n", display.Plural(others, "record"), display.Plural(int64(n), "more topic"))
	}
	return b.String() + p.Groups.text()
}

// usesOf describes a topic's recent clients, and the groups and queues that depend on it.
func usesOf(ctx context.Context, broker *client.Client, topic string) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var uses, groups, applications, queues []string
	lookups := []func(){
		func() { uses = loss.Uses(broker.ListClients(ctx, client.ClientFilter{Topic: topic})) },
		func() {
			if resp, _ := broker.GroupLag(ctx, protocol.GroupLagRequest{Topic: topic}); resp != nil {
				for _, g := range resp.Groups {
					groups = append(groups, fmt.Sprintf("%s (lag %s)", Printable(g.Group), LagText(g.Lag)))
				}
				for _, name := range resp.Applications {
					applications = append(applications, Printable(name))
				}
			}
		},
		func() {
			all, _ := broker.ListQueues(ctx)
			for _, q := range all {
				if slices.Contains(q.Topics, topic) {
					queues = append(queues, Printable(q.Queue)+scheduledIn(ctx, broker, q, topic))
				}
			}
		},
	}
	var running sync.WaitGroup
	for _, lookup := range lookups {
		running.Go(lookup)
	}
	running.Wait()
	if len(groups) > 0 {
		uses = append(uses, "groups: "+FirstNames(groups, previewItems))
	}
	if len(applications) > 0 {
		uses = append(uses, "changelog or repartition topic of Kafka Streams: "+FirstNames(applications, previewItems))
	}
	if len(queues) > 0 {
		uses = append(uses, "queues: "+FirstNames(queues, previewItems))
	}
	return uses
}

// scheduledIn returns a suffix for the name of a queue with scheduled records in a topic, or "".
func scheduledIn(ctx context.Context, broker *client.Client, q client.QueueInfo, topic string) string {
	if !catalog.Scheduled(q.Settings) {
		return ""
	}
	described, err := broker.DescribeQueue(ctx, q.Queue)
	if err != nil {
		return " (scheduled)"
	}
	return " (" + display.Plural(CountQueue(described.Partitions, topic).Scheduled, "scheduled record") + ")"
}

// LossCounter returns a counter that looks up offsets through broker.
func LossCounter(ctx context.Context, broker *client.Client) loss.Counter {
	return loss.Counter{Now: time.Now(), OffsetsAt: func(topic string, at time.Time, numbers []int32) []protocol.ListedOffset {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		found, err := broker.ListOffsets(ctx, topic, client.FromTime(at), numbers...)
		if err != nil {
			return nil
		}
		return found
	}}
}

// CountTopics describes topics concurrently, and sets Losses to what count returns for them.
func (p *Preview) CountTopics(ctx context.Context, broker *client.Client, topics []string,
	count func(*protocol.DescribeTopicResponse) (loss.Loss, error)) error {
	p.Losses = make([]loss.Loss, len(topics))
	return task.Range(ctx, len(topics), cli.DescribeConcurrency, func(ctx context.Context, i int) error {
		t, err := broker.DescribeTopic(ctx, topics[i])
		switch {
		case errors.Is(err, protocol.CodeUnknownTopic), errors.Is(err, protocol.CodeNotAuthorized):
			return nil
		case err == nil:
			p.Losses[i], err = count(t)
		}
		return Refusal(err)
	})
}

// Refusal turns the catalog's refusal to delete records into the error that a broker would send, so
// that a command can fail before it asks. It returns other errors unchanged.
func Refusal(err error) error {
	switch {
	case errors.Is(err, catalog.ErrProtected):
		return protocol.NewError(protocol.CodeTopicProtected, "%s", partitions.Reason(err, catalog.ErrProtected))
	case errors.Is(err, catalog.ErrDeletionDisabled):
		return protocol.NewError(protocol.CodeTopicDeletionDisabled, "%s", partitions.Reason(err, catalog.ErrDeletionDisabled))
	}
	return err
}
