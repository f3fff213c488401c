package rig

import (
	"context"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/task"
)

// Label describes a system in results.
type Label struct {
	System   string `json:"system"`
	Protocol string `json:"protocol"`
	Settings string `json:"settings"`
	Durable  bool   `json:"durable"`
}

// TroupeName is Troupe's name in the table.
const TroupeName = "Troupe"

// FramesServer is a server whose protocol `troupe bench` speaks.
type FramesServer interface {
	Label() Label
	Start(ctx context.Context, directory string) (*Server, string, error)
	protocol() bench.Protocol
}

// Frames starts a FramesServer, and sends it pre-encoded requests.
type Frames struct {
	Server  FramesServer
	Address string
}

// Label describes the server and its protocol.
func (s *Frames) Label() Label {
	r := s.Server.Label()
	r.Protocol = s.Server.protocol().Name
	return r
}

// Start waits until the server responds, which may be after it listens.
func (s *Frames) Start(ctx context.Context, directory string) (started *Server, err error) {
	if started, s.Address, err = s.Server.Start(ctx, directory); err != nil {
		return started, err
	}
	ctx, cancel := context.WithTimeout(ctx, StartTimeout)
	defer cancel()
	for {
		if err = s.ping(ctx); err == nil {
			return started, nil
		}
		if task.Sleep(ctx, 50*time.Millisecond) != nil {
			return started, err
		}
	}
}

func (s *Frames) ping(ctx context.Context) error {
	c, err := s.Connect(ctx, 1)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Run(ctx, c.Ping(), 0)
	return err
}

// Connect opens a connection for each client.
func (s *Frames) Connect(ctx context.Context, clients int) (*bench.Connections, error) {
	return bench.Connect(ctx, s.Server.protocol(), s.Address, clients)
}

// Create creates a topic. Its partitions may become ready later.
func (s *Frames) Create(ctx context.Context, topic string, partitions int) error {
	c, err := s.Connect(ctx, 1)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Run(ctx, c.Create(topic, int32(partitions)), 0)
	return err
}

// Writes returns single-record produce requests that cover every partition.
func (s *Frames) Writes(c *bench.Connections, _ int, topic string, partitions int, value []byte) ([]bench.Request, error) {
	batch, err := bench.BatchOf(bench.NewPayload(len(value), true, 0), 1)
	return c.Writes(topic, int32(partitions), batch), err
}

// TroupeServer is Troupe with one of its protocols.
type TroupeServer struct {
	Binary string
	Native bool // instead of Kafka's
}

// Label implements FramesServer.
func (o *TroupeServer) Label() Label {
	return Label{System: TroupeName, Settings: TroupeSettings, Durable: true}
}
func (o *TroupeServer) protocol() bench.Protocol {
	if o.Native {
		return bench.Protocols()[0]
	}
	return bench.Protocols()[1]
}

// Start implements FramesServer.
func (o *TroupeServer) Start(ctx context.Context, directory string) (*Server, string, error) {
	return StartTroupe(ctx, o.Binary, directory, !o.Native)
}

// KafkaServer is Apache Kafka.
type KafkaServer struct{ Kafka }

// Label implements FramesServer.
func (k *KafkaServer) Label() Label {
	return Label{System: "Apache Kafka " + launch.KafkaVersion, Settings: k.settings(), Durable: k.Durable}
}
func (k *KafkaServer) protocol() bench.Protocol { return bench.Protocols()[1] }
