package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
	"troupe/simulation/seaweed"
)

const (
	tieredTopic      = "tiered"
	tieredPartitions = 2
	// The access log is written in tieredParts parts. The first coldParts are old enough to be uploaded,
	// each as a segment. The last one is written during the outage.
	tieredParts, coldParts = 5, 3
	// The pause is longer than a broker waits for a download.
	storePause = 12 * time.Second
)

// tieredSystem is Troupe with an object store.
type tieredSystem struct {
	troupeSystem
	store *seaweed.Server
}

func prepareTiered(o options) (system, error) {
	store, err := seaweed.Start(context.Background(), filepath.Join(o.logDir, "tiered-store"))
	if err != nil {
		return nil, err
	}
	sys := tieredSystem{newTroupeSystem(o.binary), store}
	sys.Env = append(sys.Env, seaweed.Environment(store.Address())...)
	return sys, nil
}

// Close kills the store and deletes its data. Its log is kept.
func (s tieredSystem) Close() error {
	s.store.Kill()
	return os.RemoveAll(s.store.Data())
}

// tieredLog is the access log in a tiered topic.
type tieredLog struct {
	parts    [][]*kgo.Record
	written  []*kgo.Record
	tierEnds []int64
}

// ends returns the end offsets of the parts that are written.
func (l *tieredLog) ends() []int64 {
	ends := make([]int64, tieredPartitions)
	for _, r := range l.written {
		ends[r.Partition] = r.Offset + 1
	}
	return ends
}

// readTiered has each client read a topic from offset 0 while the store is paused, killed and started
// again, and every broker is killed during that outage. It then looks up offsets in both tiers.
func readTiered(ctx context.Context, t *trial) (string, error) {
	store := t.cluster.system.(tieredSystem).store
	l, err := t.writeTiered(ctx)
	if err != nil {
		return "", err
	}
	store.Pause() // No broker has read a segment yet.
	start := make([]int64, tieredPartitions)
	topic := &knownTopic{name: tieredTopic,
		starts: map[string][]int64{"start": start, groupMember: start, "local": l.tierEnds}}
	readings, err := t.startTieredReaders(ctx, topic)
	if err != nil {
		return "", err
	}
	readLocal := func(s *session) {
		s.await(ctx, t.timeout, "reading", func() error { return readings[s].checkReached("local", l.ends()) })
	}
	t.step("reading local records while the store is paused", readLocal)
	if err := task.Sleep(ctx, storePause); err != nil {
		return "", err
	}
	store.Kill()
	for i := range t.cluster.layout.size() {
		if err := t.cluster.restart(ctx, i, syscall.SIGKILL, nil); err != nil {
			return "", err
		}
	}
	if err := t.writeNextPart(ctx, l); err != nil {
		return "", err
	}
	t.step("reading new records while the store is down", readLocal)
	for s, r := range readings {
		for p := range tieredPartitions {
			if got := slices.Concat(r.entries(stream{"start", p}), r.entries(stream{groupMember, p})); len(got) > 0 {
				s.fail(skipped, fmt.Sprintf("offset %d of partition %d arrived during the outage", got[0].offset, p))
			}
		}
	}
	if err := store.Restart(ctx); err != nil {
		return "", err
	}
	topic.log, topic.ends = keyedLogOf(l.written, tieredPartitions), l.ends()
	t.step("reading both tiers", func(s *session) { t.checkReads(ctx, s, topic, readings[s]) })
	for _, s := range t.sessions {
		if o := s.failed(); o != nil {
			err = errors.Join(err, fmt.Errorf("%s %s: %s", s.name, o.verdict, o.detail))
		}
	}
	return fmt.Sprintf("%d clients read %d tiered and %d local records through an outage", len(t.sessions),
		sum(l.tierEnds), sum(topic.ends)-sum(l.tierEnds)), errors.Join(err, t.checkTimes(ctx, l), t.checkGetOffsets(ctx, l))
}

// writeTiered creates the topic, and writes all parts but the last. Timestamps rise by 10 ms per line.
func (t *trial) writeTiered(ctx context.Context) (*tieredLog, error) {
	err := retry(ctx, clusterTimeout, func(ctx context.Context) error { // The feature level must rise first.
		return launch.Run(exec.CommandContext(ctx, t.binary, "cluster", "settings", "--set",
			"remote.storage.url=s3://"+seaweed.Bucket+"/interop", "--broker", t.cluster.layout.addresses[0][nativePort],
			"--secret-file", filepath.Join(t.cluster.layout.dataDir(0), "secret")))
	})
	if err != nil {
		return nil, err
	}
	lines, err := readAccessLog(t.dirs)
	if err := errors.Join(err, t.cluster.createTopics(ctx, []string{tieredTopic}, tieredPartitions, map[string]string{
		"remote.storage.enable": "true", "local.retention.ms": "3600000", "segment.ms": "100",
	})); err != nil {
		return nil, err
	}
	l, now := &tieredLog{parts: make([][]*kgo.Record, tieredParts)}, time.Now().Truncate(time.Second)
	for i, line := range lines {
		part, age := i*tieredParts/len(lines), 10*time.Minute
		if part < coldParts {
			age = 2 * time.Hour
		}
		l.parts[part] = append(l.parts[part], &kgo.Record{Topic: tieredTopic, Partition: int32(i % tieredPartitions),
			Key: []byte(line.address), Value: []byte(line.text), Timestamp: now.Add(time.Duration(i)*10*time.Millisecond - age)})
	}
	for range coldParts {
		if err := t.writeNextPart(ctx, l); err != nil {
			return nil, err
		}
		l.tierEnds = l.ends()
		err := retry(ctx, clusterTimeout, func(ctx context.Context) error {
			local, err := t.cluster.listOffsets(ctx, tieredTopic, (*kadm.Client).ListLocalLogStartOffsets)
			if err == nil && !slices.Equal(local, l.tierEnds) {
				err = fmt.Errorf("the local records start at offsets %v, not at %v", local, l.tierEnds)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	t.logf("%d records are tiered", sum(l.tierEnds))
	return l, t.writeNextPart(ctx, l)
}

// writeNextPart writes a part in small batches. Every other part is compressed.
func (t *trial) writeNextPart(ctx context.Context, l *tieredLog) error {
	part, codec := l.parts[0], codecs[len(l.parts)%2]
	l.parts, l.written = l.parts[1:], append(l.written, part...)
	return t.cluster.produce(ctx, part, manualPartitions, kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(16<<10))
}

// startTieredReaders starts each client's consumers.
func (t *trial) startTieredReaders(ctx context.Context, topic *knownTopic) (map[*session]*reading, error) {
	readings := map[*session]*reading{}
	for _, c := range t.clients {
		s, r := newSession(c), newReading()
		s.onEvent, readings[s] = r.apply, r
		if err := t.startReaders(ctx, s, topic); err != nil {
			return nil, err
		}
	}
	return readings, nil
}

// offsetsAt returns each partition's first offset with a timestamp of at least at.
func (l *tieredLog) offsetsAt(at int64) []int64 {
	offsets := l.ends()
	for _, r := range slices.Backward(l.written) {
		if r.Timestamp.UnixMilli() >= at {
			offsets[r.Partition] = r.Offset
		}
	}
	return offsets
}

// checkTimes looks up times at and between records, and around the first record of each part.
func (t *trial) checkTimes(ctx context.Context, l *tieredLog) error {
	for i := 0; i < len(l.written); i += len(l.written) / tieredParts / 8 {
		for _, delta := range []int64{-11, 0, 1} {
			at := l.written[i].Timestamp.UnixMilli() + delta
			got, err := t.cluster.listOffsets(ctx, tieredTopic,
				func(a *kadm.Client, ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
					return a.ListOffsetsAfterMilli(ctx, at, topics...)
				})
			if err != nil {
				return err
			}
			if want := l.offsetsAt(at); !slices.Equal(got, want) {
				return fmt.Errorf("the lookup of time %d returned the offsets %v, want %v", at, got, want)
			}
		}
	}
	return nil
}

// checkGetOffsets runs kafka-get-offsets.
func (t *trial) checkGetOffsets(ctx context.Context, l *tieredLog) error {
	lastTiered, cold := slices.Clone(l.tierEnds), l.written[len(l.written)/3].Timestamp.UnixMilli()
	for p := range lastTiered {
		lastTiered[p]--
	}
	for spec, offsets := range map[string][]int64{
		"earliest": make([]int64, tieredPartitions), "earliest-local": l.tierEnds, "latest-tiered": lastTiered,
		fmt.Sprint(cold): l.offsetsAt(cold),
	} {
		p, err := t.startProgram("kafka-get-offsets-"+spec, "tools", "org.apache.kafka.tools.GetOffsetShell",
			"--bootstrap-server", t.cluster.bootstrap(), "--topic", tieredTopic, "--time", spec)
		if err == nil {
			err = p.succeed(ctx, t.timeout)
		}
		if err != nil {
			return err
		}
		var want strings.Builder
		for partition, offset := range offsets {
			fmt.Fprintf(&want, "%s:%d:%d\n", tieredTopic, partition, offset)
		}
		if p.output() != want.String() {
			return fmt.Errorf("kafka-get-offsets --time %s printed %q, want %q", spec, p.output(), &want)
		}
	}
	return nil
}
