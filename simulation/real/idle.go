package real

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/oracle"
)

const (
	idleName       = "idle"
	idlePartitions = 12
	// maxIdleBurst limits the records for each partition, which come to about 12,000 in an hour.
	maxIdleBurst = 3
	// The range of a pause. A partition sleeps after 300 ms, and some pauses span a whole fault.
	minIdlePause, maxIdlePause = 2 * time.Second, 12 * time.Second
	// idleFetchWait keeps a fetch waiting in the broker for most of a pause, or all of it.
	idleFetchWait = 8 * time.Second
	// scrapeGap separates two scrapes of a broker. A partition that grows in between is awake.
	scrapeGap = 200 * time.Millisecond
)

// Idling is the part of a report that covers the topic with idle spells.
type Idling struct {
	Spells       int // pauses after which all partitions took writes, and the waiting consumer got them
	Slept        int // those that ended with sleeping partitions
	Sleeping     int // partitions, summed over those
	Acknowledged int // records
}

func (s *Idling) print(line func(name, format string, arguments ...any)) {
	line("idle", "%d spells, %d of them ended with sleeping partitions (%d of %d in all); %d records acknowledged",
		s.Spells, s.Slept, s.Sleeping, s.Spells*idlePartitions, s.Acknowledged)
}

func (s *Idling) checkCoverage() error {
	if s.Slept == 0 {
		return fmt.Errorf("sleep was %w: no partition slept in %d idle spells", errNotCovered, s.Spells)
	}
	return nil
}

// idleTopic is a topic that gets bursts of writes, with pauses in which its partitions sleep.
type idleTopic struct {
	run       *run
	load      *workload // has the history; its usual clients do not run
	random    *rand.Rand
	sequences [idlePartitions]int32
	report    Idling
	cycling   routines
}

func newIdleTopic(r *run) *idleTopic {
	t := &idleTopic{run: r, random: rand.New(rand.NewPCG(r.config.Seed, firstScenarioClient))}
	r.report.Idling = &t.report
	return t
}

func (t *idleTopic) name() string { return idleName }

func (t *idleTopic) create(ctx context.Context, c *client.Client) error {
	made, err := c.CreateTopic(ctx, idleName, idlePartitions, t.run.topicSettings(nil))
	if err != nil {
		return err
	}
	t.load = &workload{topic: idleName, chronicle: t.run.chronicle.forTopic(idleName, made.TopicID),
		gateways: t.run.gateways(), shape: shape{partitions: idlePartitions}, stop: func() {}}
	return nil
}

func (t *idleTopic) start(ctx, faulting context.Context) {
	t.cycling.ctx, t.cycling.cancel = context.WithCancel(ctx)
	t.cycling.Go(func() {
		if err := t.repeat(t.cycling.ctx, faulting); err != nil {
			t.run.fail(t.cycling.ctx, "topic "+idleName, err)
		}
	})
}

// repeat runs spells until the faults end. The producer and the consumer last for all of them.
func (t *idleTopic) repeat(ctx, faulting context.Context) error {
	gateways := gatewayList(t.load.gateways)
	producer := gateways.client(client.WithDeliveryTimeout(settleTimeout / 2))
	defer producer.Close()
	waiting := gateways.client(client.WithFetchWait(idleFetchWait), client.WithRequestTimeout(2*idleFetchWait))
	defer waiting.Close()
	consumer := t.load.newReader(waiting, firstScenarioClient)
	for faulting.Err() == nil {
		pause, cancel := context.WithTimeout(faulting, randomDuration(t.random, minIdlePause, maxIdlePause))
		for pause.Err() == nil {
			consumer.poll(ctx)
		}
		cancel()
		sleeping, since := t.countSleeping(ctx), t.load.chronicle.now()
		if err := t.wake(ctx, producer, consumer, since); err != nil {
			return err
		}
		t.report.Spells++
		t.report.Slept += min(sleeping, 1)
		t.report.Sleeping += sleeping
		t.run.tracef(idleName, "%d partitions slept; all took writes, which were read after %v",
			sleeping, (t.load.chronicle.now() - since).Round(time.Millisecond))
	}
	return nil
}

// wake writes until every partition has acknowledged a record, and then waits for the consumer
// without further writes, which could hide a missed one.
func (t *idleTopic) wake(ctx context.Context, producer *client.Client, consumer *reader, since time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, scenarioTimeout)
	defer cancel()
	for silent := t.load.silent(since); len(silent) > 0; silent = t.load.silent(since) {
		if ctx.Err() != nil {
			return fmt.Errorf("%w: partitions %v acknowledged no write within %v of a pause",
				errNoProgress, silent, scenarioTimeout)
		}
		for _, partition := range silent {
			for range 1 + t.random.IntN(maxIdleBurst) {
				t.send(ctx, producer, partition)
			}
		}
		_ = producer.Flush(ctx) // the history has the outcomes
		sleep(ctx, 100*time.Millisecond)
	}
	for s := t.unread(consumer.next); s != nil; s = t.unread(consumer.next) {
		if ctx.Err() != nil {
			return fmt.Errorf("offset %d of %v was %w to the waiting consumer within %v of a pause",
				s.Base, s.Partition, errNotDelivered, scenarioTimeout)
		}
		consumer.poll(ctx)
	}
	return nil
}

func (t *idleTopic) send(ctx context.Context, producer *client.Client, partition int32) {
	c := t.load.chronicle
	send := c.send(1, partition, t.sequences[partition])
	t.sequences[partition]++
	record := &client.Record{Topic: idleName, Value: send.Values[0].Encode(0)}
	settle := func(r *client.Record, err error) { c.settle(send, r.Offset, err) }
	if producer.Produce(ctx, record.ToPartition(partition), settle) != nil {
		c.reject(send)
	}
}

// unread returns an acknowledged record that a consumer at the given offsets has not read, or nil.
func (t *idleTopic) unread(next []client.Offset) *oracle.Send {
	c := t.load.chronicle
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.history.Sends {
		if s.Outcome == oracle.OutcomeAcknowledged && s.Base >= next[s.Partition.Number] {
			return s
		}
	}
	return nil
}

// countSleeping returns how many of the topic's partitions sleep, by the brokers that respond.
func (t *idleTopic) countSleeping(ctx context.Context) int {
	members := t.run.members()
	scrapes := make([][2]string, len(members))
	var scraping sync.WaitGroup
	for i, b := range members {
		scraping.Go(func() {
			scrapes[i][0] = b.scrape(ctx)
			sleep(ctx, scrapeGap)
			scrapes[i][1] = b.scrape(ctx)
		})
	}
	scraping.Wait()
	return sleepingIn(scrapes)
}

// sleepingIn counts the sleeping partitions of the idle topic in two scrapes of each broker. The
// gauge covers all topics, so every other partition that has not grown is taken to be part of it.
func sleepingIn(scrapes [][2]string) int {
	sleeping := -undeletedPartitions // these have no series while they are deleted
	grown := map[string]bool{}
	for _, pair := range scrapes {
		before, after := parseSeries(pair[0]), parseSeries(pair[1])
		sleeping += int(after["troupe_partitions_sleeping"])
		for series, end := range after {
			if strings.HasPrefix(series, "troupe_partitions_high_watermark_offset{") &&
				!strings.Contains(series, strconv.Quote(idleName)) &&
				!strings.Contains(series, strconv.Quote(undeletedName)) {
				was, known := before[series]
				grown[series] = grown[series] || known && end > was
			}
		}
	}
	for _, awake := range grown {
		if !awake {
			sleeping--
		}
	}
	return min(max(sleeping, 0), idlePartitions)
}

// parseSeries returns the values in Prometheus's text format, by name and labels.
func parseSeries(text string) map[string]float64 {
	values := map[string]float64{}
	for line := range strings.Lines(text) {
		series, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		if value, err := strconv.ParseFloat(number, 64); err == nil {
			values[series] = value
		}
	}
	return values
}

// scrape returns a broker's metrics, or "" if it does not respond.
func (b *broker) scrape(ctx context.Context) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+b.http+"/metrics", nil)
	if err != nil {
		return ""
	}
	probe := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := probe.Do(request)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return ""
	}
	return string(text)
}

func (t *idleTopic) verify(ctx context.Context) error {
	t.cycling.Wait()
	if _, err := t.run.readAll(ctx, t.load); err != nil {
		return err
	}
	t.check(true)
	return t.report.checkCoverage()
}

// check checks the history. It is complete if a new consumer has read every partition to its end.
func (t *idleTopic) check(complete bool) {
	c := t.load.chronicle
	c.mu.Lock()
	t.report.Acknowledged = c.acknowledged
	v := checkHistory(&c.history, complete)
	c.mu.Unlock()
	if v != nil {
		c.violate(v.Invariant, v.Evidence)
	}
}

func (t *idleTopic) finish() {
	t.cycling.stop()
	t.check(false)
}

func (t *idleTopic) save(path string) error { return writeHistory(path, &t.load.chronicle.history) }
