package view

import (
	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/clienttext"
	"troupe/gateway/tools/display"
)

// JSONClient is a client as --output json describes it.
type JSONClient struct {
	User         string           `json:"user"`
	ClientID     string           `json:"client_id"`
	Address      string           `json:"address"`
	Protocol     string           `json:"protocol"`
	Software     string           `json:"software"`
	Version      string           `json:"version"`
	Connections  int32            `json:"connections"`
	ClosedMillis int64            `json:"closed_ms"`
	Writes       []jsonTraffic    `json:"writes"`
	Reads        []jsonTraffic    `json:"reads"`
	LastError    *jsonClientError `json:"last_error"`
}

type jsonTraffic struct {
	Topic      string  `json:"topic"`
	IdleMillis int64   `json:"idle_ms"`
	Records    int64   `json:"records"`
	RecordRate float64 `json:"records_per_second"`
	ByteRate   float64 `json:"bytes_per_second"`
}

type jsonClientError struct {
	Name      string `json:"name"`
	API       string `json:"api"`
	Topic     string `json:"topic"`
	AgeMillis int64  `json:"age_ms"`
}

// JSONClients converts a list of clients.
func JSONClients(list *protocol.ListClientsResponse) []JSONClient {
	all := []JSONClient{}
	for _, c := range list.Clients {
		j := JSONClient{
			User: c.User, ClientID: c.ClientID, Address: c.Address, Protocol: c.Protocol, Software: c.Software,
			Version: c.Version, Connections: c.Connections, ClosedMillis: c.ClosedMillis,
			Writes: jsonTrafficOf(c.Writes), Reads: jsonTrafficOf(c.Reads),
		}
		if e := c.LastError; e != nil {
			j.LastError = &jsonClientError{clienttext.ErrorName(e), e.API, e.Topic, e.AgeMillis}
		}
		all = append(all, j)
	}
	return all
}

func jsonTrafficOf(topics []protocol.TopicTraffic) []jsonTraffic {
	all := make([]jsonTraffic, len(topics))
	for i, t := range topics {
		all[i] = jsonTraffic(t)
	}
	return all
}

// ClientsTable prints a list of clients, and what it lacks. topic is the list's filter, or "".
func ClientsTable(s *cli.Session, list *protocol.ListClientsResponse, topic string) (err error) {
	var rows [][]string
	for _, r := range clienttext.Rows(list, topic) {
		rows = append(rows, []string{r.ClientID, r.User, r.Address, r.Software, r.Connections, r.Writes, r.Reads, r.LastError})
	}
	if len(rows) == 0 {
		err = s.Printf("no clients found in the last %s\n", clienttext.History(list))
	} else {
		titles := []string{"CLIENT ID", "USER", "ADDRESS", "SOFTWARE", "CONNECTIONS", "WRITES", "READS", "LAST ERROR"}
		err = display.WriteList(s.Out, titles, rows, s.Rows(), "client")
	}
	for _, line := range clienttext.Caveats(list) {
		if err == nil {
			err = s.Printf("%s\n", line)
		}
	}
	return err
}
