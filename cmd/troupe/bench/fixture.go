package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// fixture holds the topic and the clients of one measurement.
type fixture struct {
	load    *Load
	topic   string
	created bool
	clients []*client.Client
	records int64 // in the topic at setup
}

// cleanupTimeout bounds the deletion of the topic, which also runs after an interrupt.
const cleanupTimeout = 30 * time.Second

// setUp connects the clients and creates the topic. If the load names an existing topic, it sets
// the load's partition count to that topic's instead.
func setUp(ctx context.Context, l *Load) (_ *fixture, err error) {
	s := &fixture{load: l, topic: l.Topic}
	defer func() {
		if err != nil {
			s.tearDown(ctx)
		}
	}()
	for range l.Clients {
		c, err := l.connect()
		if err != nil {
			return nil, err
		}
		s.clients = append(s.clients, c)
		if _, err := c.Ping(ctx); err != nil {
			return nil, err
		}
	}
	if s.topic != "" {
		if found, err := s.find(ctx); found || err != nil {
			return s, err
		}
	} else {
		s.topic = fmt.Sprintf("bench-%d", time.Now().UnixNano())
	}
	if !l.Keep {
		const setting = "delete.topic.enable"
		settings, _ := s.clients[0].ClusterSettings(ctx, nil, nil) // the user may lack the permission
		if settings[setting] == "false" {
			return nil, fmt.Errorf("the benchmark could not delete its topic afterwards, because %s is false; add --keep "+
				"to leave the topic, or name an existing one with --topic", setting)
		}
	}
	_, err = s.clients[0].CreateTopic(ctx, s.topic, l.Partitions, nil)
	s.created = err == nil || errors.Is(err, client.ErrOutcomeUnknown) // an interrupt leaves the outcome unknown
	return s, err
}

// find looks for an existing topic. It does not try to create it, because a broker failure would
// leave it unknown whether this run created the topic.
func (s *fixture) find(ctx context.Context) (found bool, err error) {
	topic, err := s.clients[0].DescribeTopic(ctx, s.topic)
	if errors.Is(err, protocol.CodeUnknownTopic) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	s.load.Partitions = int32(len(topic.Partitions))
	for _, p := range topic.Partitions {
		s.records += max(0, int64(p.HighWatermark-p.LogStart))
	}
	return true, nil
}

// tearDown closes the clients, and deletes the topic if setUp created it and Keep is not set.
func (s *fixture) tearDown(ctx context.Context) error {
	var err error
	if s.created && !s.load.Keep {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		if err = s.clients[0].PurgeTopic(ctx, s.topic); err != nil {
			err = fmt.Errorf("%w; remove the benchmark's topic with `troupe topic delete %s --purge`", err, s.topic)
		}
		cancel()
	}
	for _, c := range s.clients {
		c.Close()
	}
	return err
}

// generators returns a generator for each client. See generator.epoch.
func (s *fixture) generators(epoch time.Time) []*generator {
	var all []*generator
	for _, c := range s.clients {
		all = append(all, newGenerator(c, s.topic, s.load, epoch))
	}
	return all
}
