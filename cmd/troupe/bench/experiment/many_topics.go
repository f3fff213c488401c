package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
)

// TopicFigures hold the rate at which single-partition topics are created.
type TopicFigures struct {
	Topics  int       `json:"topics"`
	Brokers int       `json:"brokers"`
	Created float64   `json:"created_seconds"`
	Led     float64   `json:"led_seconds"`          // until all also had a leader
	Stretch int       `json:"stretch"`              // topics per interval of Rates
	Rates   []float64 `json:"rates"`                // topics per second, by interval
	Ratio   float64   `json:"last_to_first"`        // of these rates
	Slowest float64   `json:"slowest_answer_in_ms"` // of one create request
}

// Write prints the figures as text.
func (f *TopicFigures) Write(w io.Writer) {
	fmt.Fprintf(w,
		"  created %s (one partition each) on %s in %.1f s, using %d concurrent requests\n  all topics had a leader "+
			"after %.1f s; the slowest request took %.0f ms\n",
		display.Plural(int64(f.Topics), "topic"), display.Plural(int64(f.Brokers), "broker"), f.Created, topicCreators, f.Led, f.Slowest)
	fmt.Fprintf(w,
		"  topics created per second: %.0[2]f for the first %[1]d topics, %.0[3]f for the last %[1]d topics, ratio "+
			"%.2[4]f\n",
		f.Stretch, f.Rates[0], f.Rates[len(f.Rates)-1], f.Ratio)
}

const (
	// topicCreators is the number of concurrent create requests, as a provisioning tool would send.
	topicCreators = 16
	// topicStretch is the number of topics per rate interval, if there are at least twice as many.
	topicStretch = 1000
)

func measureTopics(ctx context.Context, m *Many) (_ Figures, err error) {
	f := &TopicFigures{Topics: m.Topics, Brokers: m.Brokers, Stretch: min(topicStretch, max(m.Topics/2, 1))}
	b, err := startCluster(ctx, m.In, m.Brokers, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	ctx, cancel := context.WithTimeout(ctx, m.Patience)
	defer cancel()
	began := time.Now()
	created, slowest, err := b.createTopics(ctx, f.Topics)
	if err != nil {
		return nil, fmt.Errorf("after %s: %w", display.Plural(int64(len(created)), "topic"), err)
	}
	f.Created, f.Slowest = created[len(created)-1].Seconds(), float64(slowest)/float64(time.Millisecond)
	if err := b.awaitLeaders(ctx, int64(f.Topics)); err != nil {
		return nil, err
	}
	f.Led = time.Since(began).Seconds()
	for last, from := time.Duration(0), 0; from+f.Stretch <= len(created); from += f.Stretch {
		now := created[from+f.Stretch-1]
		f.Rates = append(f.Rates, float64(f.Stretch)/max(now-last, time.Microsecond).Seconds())
		last = now
	}
	f.Ratio = f.Rates[len(f.Rates)-1] / f.Rates[0]
	return f, nil
}

// createTopics creates n single-partition topics concurrently. It returns their sorted completion
// times, and the highest latency.
func (b *Broker) createTopics(ctx context.Context, n int) (created []time.Duration, slowest time.Duration, err error) {
	broker, err := client.New(client.WithBroker(b.cluster.Gateways()...))
	if err != nil {
		return nil, 0, err
	}
	defer broker.Close()
	var mu sync.Mutex // guards the results
	began := time.Now()
	err = task.Range(ctx, n, topicCreators, func(ctx context.Context, number int) error {
		sent := time.Now()
		if _, err := broker.CreateTopic(ctx, fmt.Sprintf("topic-%05d", number), 1, nil); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		created, slowest = append(created, time.Since(began)), max(slowest, time.Since(sent))
		return nil
	})
	return created, slowest, err
}
