package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/task"
	"troupe/simulation/testenv"
)

const (
	rackTopic      = "racks"
	rackPartitions = 6
	// Each partition gets one record of rackRecordBytes per rackInterval.
	rackRecordBytes = 4 << 10
	rackInterval    = 25 * time.Millisecond
	// homeBroker is the one in the consumers' rack.
	homeBroker = 0
	// minLocalShare is the percentage of a consumer's bytes that must come from homeBroker.
	minLocalShare = 95
	// rackSteady is how long that share is measured, rackWindow the same after a fault, and rackPause
	// how long the broker is paused. Clients wait 30 s or more for a paused broker.
	rackSteady = 10 * time.Second
	rackWindow = 2 * time.Second
	rackPause  = 5 * time.Second

	rackMember          = "reader"
	followerBytesMetric = "troupe_partitions_follower_fetch_bytes_total"
)

// rackClients are the clients that the scenario runs.
const rackClients = "java4,librdkafka"

func rackName(broker int) string { return "rack-" + strconv.Itoa(broker) }

// rackRun is the state of the scenario.
type rackRun struct {
	*trial
	readings map[*session]*reading
}

// readInRack has consumers with client.rack read a topic while the broker in their rack is killed,
// paused and cut off. They must read every record once, and from that broker whenever it is healthy.
func readInRack(ctx context.Context, t *trial) (string, error) {
	r := &rackRun{trial: t, readings: map[*session]*reading{}}
	if err := r.startConsumers(ctx); err != nil {
		return "", err
	}
	writing, stop := context.WithCancel(ctx)
	defer stop()
	written := make(chan error, 1)
	go func() { written <- r.write(ctx, writing.Done()) }()
	summary, err := r.disrupt(ctx)
	stop()
	if err := errors.Join(err, <-written); err != nil {
		return "", err
	}
	log, _, err := t.cluster.readKeyedLog(ctx, rackTopic)
	if err == nil {
		err = r.awaitEnds(ctx, "reading to the end")
	}
	for _, s := range t.sessions {
		if o := r.readings[s].compare(rackMember, log, make([]int64, rackPartitions)); o != nil {
			err = errors.Join(err, fmt.Errorf("%s %s: %s", s.name, o.verdict, o.detail))
		}
	}
	overall, _ := r.shares(nil)
	return fmt.Sprintf("%s; each consumer read all %d records once; share over the whole run: %s",
		summary, log.len(), overall), err
}

func (r *rackRun) startConsumers(ctx context.Context) error {
	if err := r.cluster.createTopics(ctx, []string{rackTopic}, rackPartitions, nil); err != nil {
		return err
	}
	selected, err := selectByName(clients, rackClients, func(c client) string { return c.name })
	if err != nil {
		return err
	}
	for _, c := range selected {
		s, reading := newSession(c), newReading()
		s.onEvent, r.readings[s] = reading.apply, reading
		if err := r.startSession(ctx, s, rackTopic, 0); err != nil {
			return err
		}
		s.command("set client.id " + c.name)
		s.command("set client.rack " + rackName(homeBroker))
		s.command("read " + rackMember + strings.Repeat(" 0", rackPartitions))
	}
	return nil
}

// write produces random values until stop is closed.
func (r *rackRun) write(ctx context.Context, stop <-chan struct{}) error {
	producer, err := r.cluster.newClient(manualPartitions, kgo.ProducerLinger(0))
	if err != nil {
		return err
	}
	defer producer.Close()
	random, ticker := rand.NewChaCha8([32]byte{}), time.NewTicker(rackInterval)
	defer ticker.Stop()
	first := kgo.AbortingFirstErrPromise(producer)
	for key := 0; ; key++ {
		select {
		case <-stop:
			ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
			defer cancel()
			if err := producer.Flush(ctx); err != nil {
				return fmt.Errorf("writing to topic %s: %w", rackTopic, err)
			}
			return first.Err()
		case <-ticker.C:
		}
		for p := range int32(rackPartitions) {
			value := make([]byte, rackRecordBytes)
			_, _ = random.Read(value) // It never fails.
			record := &kgo.Record{Topic: rackTopic, Partition: p, Key: []byte(strconv.Itoa(key)), Value: value}
			producer.Produce(ctx, record, first.Promise())
		}
	}
}

// disrupt measures the local share, and then injects each fault.
func (r *rackRun) disrupt(ctx context.Context) (summary string, err error) {
	if err := errors.Join(task.Sleep(ctx, rackSteady), r.awaitEnds(ctx, "warming up")); err != nil {
		return "", err
	}
	steady, err := r.shares(nil)
	if err == nil {
		err = r.checkFollowerBytes(ctx)
	}
	if err != nil {
		return "", err
	}
	summary = "bytes from the own rack before the faults: " + steady + "; its broker was killed, paused"
	faults := []func(context.Context) error{r.kill, r.pause}
	if inOwnNetwork() {
		faults, summary = append(faults, r.cutOff), summary+" and cut off"
	} else {
		fmt.Fprintln(r.out, testenv.UnsupportedPrefix+"racks with a broker cut off: cannot create a network namespace")
	}
	for _, fault := range faults {
		if err := fault(ctx); err != nil {
			return "", err
		}
		if err := errors.Join(r.cluster.awaitHealthy(ctx), r.awaitReturn(ctx)); err != nil {
			return "", err
		}
	}
	return summary, nil
}

func (r *rackRun) kill(ctx context.Context) error {
	r.logf("killing broker %d", homeBroker)
	var whileDown error
	err := r.cluster.restart(ctx, homeBroker, syscall.SIGKILL, func() { whileDown = r.awaitProgress(ctx, "while it is down") })
	return errors.Join(err, whileDown)
}

func (r *rackRun) pause(ctx context.Context) error {
	r.logf("pausing broker %d", homeBroker)
	r.cluster.brokers[homeBroker].Signal(syscall.SIGSTOP)
	defer r.cluster.brokers[homeBroker].Signal(syscall.SIGCONT)
	return task.Sleep(ctx, rackPause)
}

// cutOff separates the broker from the others. Clients can still reach it.
func (r *rackRun) cutOff(ctx context.Context) error {
	r.logf("cutting off broker %d", homeBroker)
	addresses := r.cluster.layout.addresses[homeBroker]
	heal, err := blockPorts(addresses[peerPort], addresses[gossipPort])
	if err != nil {
		return err
	}
	err = r.cluster.awaitFailover(ctx, homeBroker)
	if err == nil {
		err = r.awaitProgress(ctx, "while it is cut off")
	}
	return errors.Join(err, heal())
}

// awaitProgress waits until every consumer has read, from each partition, a record that is written
// after this call.
func (r *rackRun) awaitProgress(ctx context.Context, step string) error {
	return r.awaitOffsets(ctx, step, 1)
}

func (r *rackRun) awaitEnds(ctx context.Context, step string) error {
	return r.awaitOffsets(ctx, step, 0)
}

// awaitOffsets waits until every consumer has read a number of records beyond the current ends.
func (r *rackRun) awaitOffsets(ctx context.Context, step string, beyond int64) (err error) {
	ends, err := r.cluster.endOffsets(ctx, rackTopic)
	if err != nil {
		return err
	}
	for p := range ends {
		ends[p] += beyond
	}
	r.step(step, func(s *session) {
		s.await(ctx, r.timeout, step, func() error { return r.readings[s].checkReached(rackMember, ends) })
	})
	for _, s := range r.sessions {
		if o := s.failed(); o != nil {
			err = errors.Join(err, fmt.Errorf("%s %s: %s", s.name, o.verdict, o.detail))
		}
	}
	return err
}

// awaitReturn waits until the consumers have caught up, and read from their own rack again.
func (r *rackRun) awaitReturn(ctx context.Context) error {
	if err := r.awaitProgress(ctx, "after the fault"); err != nil {
		return err
	}
	return retry(ctx, r.timeout, func(ctx context.Context) error {
		before := r.cluster.traffic.snapshot()
		if err := task.Sleep(ctx, rackWindow); err != nil {
			return err
		}
		text, err := r.shares(before)
		r.logf("bytes from the own rack: %s", text)
		return err
	})
}

// shares describes the percentage of its bytes that each consumer has received from homeBroker since
// a snapshot. It returns an error too if one of them is too low.
func (r *rackRun) shares(since map[flow]int64) (text string, err error) {
	now := r.cluster.traffic.snapshot()
	var all []string
	for _, s := range r.sessions {
		var local, total int64
		for broker := range brokerCount {
			n := now[flow{s.name, broker}] - since[flow{s.name, broker}]
			if total += n; broker == homeBroker {
				local = n
			}
		}
		share := 100 * float64(local) / float64(max(total, 1))
		all = append(all, fmt.Sprintf("%s %.1f %%", s.name, share))
		if share <= minLocalShare {
			err = errors.Join(err, fmt.Errorf("%s received only %d of %d bytes from its own rack", s.name, local, total))
		}
	}
	return strings.Join(all, ", "), err
}

// checkFollowerBytes checks that homeBroker has served the consumers from its own replicas, instead
// of forwarding their fetches.
func (r *rackRun) checkFollowerBytes(ctx context.Context) error {
	var sent int64
	traffic := r.cluster.traffic.snapshot()
	for _, s := range r.sessions {
		sent += traffic[flow{s.name, homeBroker}]
	}
	followed, err := r.followedShare(ctx)
	if err != nil {
		return err
	}
	served, err := readMetric(ctx, r.cluster.layout.spare, followerBytesMetric)
	if err == nil && served < 0.75*followed*float64(sent) {
		err = fmt.Errorf("broker %d sent %d bytes to the consumers, but its followers served only %.0f", homeBroker, sent, served)
	}
	r.logf("broker %d sent %d bytes to the consumers, %.0f of them from followers", homeBroker, sent, served)
	return err
}

// followedShare returns the fraction of the partitions that homeBroker does not lead. It depends on
// the brokers' random IDs.
func (r *rackRun) followedShare(ctx context.Context) (share float64, err error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, r.cluster.admin)
	if err != nil {
		return 0, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if *t.Topic == rackTopic && brokerAddress(resp, p.Leader) != r.cluster.layout.addresses[homeBroker][clientPort] {
				share += 1.0 / rackPartitions
			}
		}
	}
	if share == 0 {
		return 0, fmt.Errorf("broker %d follows no partition", homeBroker)
	}
	return share, nil
}

// readMetric returns the value of a metric without labels.
func readMetric(ctx context.Context, address, name string) (float64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(body)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			return strconv.ParseFloat(strings.TrimSpace(value), 64)
		}
	}
	return 0, fmt.Errorf("the broker at %s has no metric %s (%s)", address, name, resp.Status)
}
