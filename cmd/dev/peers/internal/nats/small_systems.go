package nats

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/task"
)

// smallNats is JetStream, with a stream for each partition.
type smallNats struct {
	jetStream
	address string
}

func (n *smallNats) Label() rig.Label {
	return rig.Label{System: "NATS JetStream", Protocol: "nats", Settings: n.settings(), Durable: n.durable}
}

func (n *smallNats) Start(ctx context.Context, directory string) (started *rig.Server, err error) {
	started, n.address, err = n.jetStream.start(ctx, directory)
	return started, err
}

// Create creates the streams concurrently.
func (n *smallNats) Create(ctx context.Context, topic string, partitions int) error {
	conn, err := nats.Connect("nats://" + n.address)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	return task.Range(ctx, partitions, createClients, func(ctx context.Context, p int) error {
		name := topic + strconv.Itoa(p)
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name}, Storage: jetstream.FileStorage})
		return err
	})
}

// natsInbox is the subject of a client's acknowledgements, formatted with the client's number.
const natsInbox = "_INBOX.small.%d"

func (n *smallNats) Connect(ctx context.Context, clients int) (*bench.Connections, error) {
	c, err := bench.Connect(ctx, bench.Protocol{Name: "nats", Read: readNats}, n.address, clients)
	if err != nil {
		return nil, err
	}
	greetings := make([]bench.Request, clients)
	for i := range greetings {
		greetings[i] = bench.Request{Check: checkNats("PONG"), Frame: fmt.Appendf(nil,
			"CONNECT {\"verbose\":false,\"pedantic\":false,\"lang\":\"go\",\"version\":\"1\",\"protocol\":1}\r\nSUB "+natsInbox+" 1\r\nPING\r\n", i)}
	}
	if _, err := c.Run(ctx, greetings, 0); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Writes returns requests that cover all partitions. Client i sends those whose index modulo the
// number of clients is i, so each names that client's inbox.
func (n *smallNats) Writes(_ *bench.Connections, clients int, topic string, partitions int, value []byte) ([]bench.Request, error) {
	all := make([]bench.Request, (partitions+clients-1)/clients*clients)
	for i := range all {
		all[i] = bench.Request{Check: checkNats(`"seq":`), Frame: fmt.Appendf(nil, "PUB %s%d "+natsInbox+" %d\r\n%s\r\n", topic, i%partitions, i%clients, len(value), value)}
	}
	return all, nil
}

// readNats reads NATS protocol lines until a response arrives: a message's payload, a PONG or an
// error. It ignores the server's own PINGs, which take minutes to time out.
func readNats(from *bufio.Reader) ([]byte, error) {
	for {
		line, err := from.ReadBytes('\n')
		if err != nil {
			return nil, err
		}
		words := bytes.Fields(line)
		switch {
		case len(words) == 0:
		case string(words[0]) == "MSG":
			size, err := strconv.Atoi(string(words[len(words)-1]))
			if err != nil {
				return nil, err
			}
			payload := make([]byte, size+len("\r\n"))
			_, err = io.ReadFull(from, payload)
			return payload, err
		case string(words[0]) == "PONG", string(words[0]) == "-ERR":
			return line, nil
		}
	}
}

// checkNats returns a check that a response contains text.
func checkNats(text string) func([]byte) error {
	return func(resp []byte) error {
		if !bytes.Contains(resp, []byte(text)) {
			return fmt.Errorf("unexpected response %q", resp)
		}
		return nil
	}
}
