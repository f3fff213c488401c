package topic

import (
	"context"
	"errors"
	"fmt"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
)

// topicClients is the part of a topic's JSON description that lists its clients.
type topicClients struct {
	Clients         []view.JSONClient `json:"clients"`
	ClientsComplete bool              `json:"clients_complete"` // false if clients may be missing
}

func jsonClientsOf(ctx context.Context, broker *client.Client, topic string) topicClients {
	list, err := broker.ListClients(ctx, client.ClientFilter{Topic: topic})
	if err != nil {
		return topicClients{Clients: []view.JSONClient{}}
	}
	return topicClients{view.JSONClients(list), len(list.Missing) == 0 && !list.Truncated}
}

// describeClients prints the clients of a topic. It does not fail if they are unknown.
func describeClients(ctx context.Context, s *cli.Session, broker *client.Client, topic string) error {
	list, err := broker.ListClients(ctx, client.ClientFilter{Topic: topic})
	fmt.Fprintln(s.Out)
	switch {
	case errors.Is(err, client.CodeNotAuthorized):
		return s.Printf("clients are not shown: that requires the describe permission on the cluster\n")
	case err != nil:
		return s.Printf("clients are not shown: %s\n", cli.OneLine(err))
	}
	return view.ClientsTable(s, list, topic)
}
