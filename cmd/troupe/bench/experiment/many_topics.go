package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// TopicFigures tell at which rate topics of one partition are created.
type TopicFigures struct {
	Topics  int       `json:"topics"`
	Brokers int       `json:"brokers"`
	Created float64   `json:"created_seconds"`
	Led     float64   `json:"led_seconds"`          // until the partitions of all were led, too
	Stretch int       `json:"stretch"`              // how many topics the following are rates of
	Rates   []float64 `json:"rates"`                // a second, of one stretch after the other
	Ratio   float64   `json:"last_to_first"`        // of these rates
	Slowest float64   `json:"slowest_answer_in_ms"` // to one creation
}

// Write prints them for people.
func (f *TopicFigures) Write(w io.Writer) {
	fmt.Fprintf(w,
		"  created %s (one partition each) on %s in %.1f s, using %d concurrent requests\n  all topics had a leader "+
			"after %.1f s; the slowest request took %.0f ms\n",
		terminal.Plural(int64(f.Topics), "topic"), terminal.Plural(int64(f.Brokers), "broker"), f.Created, topicCreators, f.Led, f.Slowest)
	fmt.Fprintf(w,
		"  topics created per second: %.0[2]f for the first %[1]d topics, %.0[3]f for the last %[1]d topics, ratio "+
			"%.2[4]f\n",
		f.Stretch, f.Rates[0], f.Rates[len(f.Rates)-1], f.Ratio)
}

const (
	// topicCreators is how many topics are under way at a time: a program that sets a cluster up does not wait for each.
	topicCreators = 16
	// topicStretch is how many topics a rate is of, where there are twice as many.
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
	made, slowest, err := b.createTopics(ctx, f.Topics)
	if err != nil {
		return nil, fmt.Errorf("after %s: %w", terminal.Plural(int64(len(made)), "topic"), err)
	}
	f.Created, f.Slowest = made[len(made)-1].Seconds(), float64(slowest)/float64(time.Millisecond)
	if err := b.awaitLeaders(ctx, int64(f.Topics)); err != nil {
		return nil, err
	}
	f.Led = time.Since(began).Seconds()
	for last, from := time.Duration(0), 0; from+f.Stretch <= len(made); from += f.Stretch {
		now := made[from+f.Stretch-1]
		f.Rates = append(f.Rates, float64(f.Stretch)/max(now-last, time.Microsecond).Seconds())
		last = now
	}
	f.Ratio = f.Rates[len(f.Rates)-1] / f.Rates[0]
	return f, nil
}

// createTopics creates topics of one partition, several at a time, and returns when each was there, in order, and how long the slowest took.
func (b *Broker) createTopics(ctx context.Context, n int) (made []time.Duration, slowest time.Duration, err error) {
	broker, err := client.New(client.WithBroker(b.cluster.Gateways()...))
	if err != nil {
		return nil, 0, err
	}
	defer broker.Close()
	var (
		mu       sync.Mutex // guards what is returned
		creating sync.WaitGroup
		numbers  = make(chan int)
		began    = time.Now()
	)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range min(topicCreators, n) {
		creating.Go(func() {
			for number := range numbers {
				asked := time.Now()
				_, failed := broker.CreateTopic(ctx, fmt.Sprintf("topic-%05d", number), 1, nil)
				now := time.Now()
				mu.Lock()
				if failed == nil {
					made, slowest = append(made, now.Sub(began)), max(slowest, now.Sub(asked))
				} else if err == nil {
					err = failed
					cancel()
				}
				mu.Unlock()
			}
		})
	}
	for number := 0; number < n && ctx.Err() == nil; number++ {
		numbers <- number
	}
	close(numbers)
	creating.Wait()
	slices.Sort(made)
	if err == nil {
		err = ctx.Err()
	}
	return made, slowest, err
}
