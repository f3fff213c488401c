package tiered

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/gateway/client"
	"troupe/simulation/real"
	"troupe/simulation/seaweed"
)

//go:embed tiered_reader.java
var tieredReaderSource []byte

func objectBytes(objects ...[]seaweed.Object) (bytes int64) {
	for _, list := range objects {
		for _, o := range list {
			bytes += o.Size
		}
	}
	return bytes
}

// awaitRest waits until the logs are trimmed and the bucket has no orphan. It returns the segments.
func (b *tieredBench) awaitRest(ctx context.Context) (segments [][]seaweed.Object, err error) {
	if err := errors.Join(b.awaitHealthy(ctx), b.AwaitUploads(ctx, b.topic.Name, b.segmentBytes)); err != nil {
		return nil, err
	}
	err = rig.Await(ctx, "waiting for trims and deletes", func() (err error) {
		if bytes := b.largestDisk(); bytes > b.restBound() {
			return fmt.Errorf("a data directory has %d MiB, and the bound is %d MiB", bytes>>20, b.restBound()>>20)
		}
		segments, err = real.CheckBucket(ctx, b.Admin, b.Store, b.topic.Name)
		return err
	})
	return segments, err
}

// checkRest reports the state after the load.
func (b *tieredBench) checkRest(ctx context.Context) error {
	began := time.Now()
	segments, err := b.awaitRest(ctx)
	if err != nil {
		return err
	}
	local, bucket := b.largestDisk(), objectBytes(segments...)
	b.raw["rest"] = map[string]any{"seconds": time.Since(began).Seconds(), "local_bytes": local, "bucket_bytes": bucket}
	b.judge(true, "at rest after %.0f s: no orphan, %d MiB in the bucket, and %d MiB in the largest data directory "+
		"(bound %d MiB)", time.Since(began).Seconds(), bucket>>20, local>>20, b.restBound()>>20)
	return nil
}

// replaceBroker gives the last broker an empty disk, and decommissions its former self.
func (b *tieredBench) replaceBroker(ctx context.Context) error {
	const i = tieredBrokers - 1
	c, err := client.New(client.WithBroker(b.Cluster.Layout[i].Native))
	if err != nil {
		return err
	}
	old, err := c.DescribeCluster(ctx)
	if c.Close(); err != nil {
		return err
	}
	b.Cluster.Brokers[i].Kill()
	if err := os.RemoveAll(b.Cluster.Data(i)); err != nil {
		return err
	}
	began := time.Now()
	if err := b.Cluster.StartAgain(ctx, i); err != nil {
		return err
	}
	if err := rig.Await(ctx, "replacing a broker", func() error { // the new broker must register first
		return b.Operate(ctx, "cluster", "decommission", old.Self.String())
	}); err != nil {
		return err
	}
	if err := b.awaitHealthy(ctx); err != nil {
		return err
	}
	seconds := time.Since(began).Seconds()
	copied, err := b.Counter(ctx, replicatedBytes, b.Cluster.Layout[i])
	downloaded, downloadedErr := b.Counter(ctx, downloadedBytes, b.Cluster.Layout[i])
	if err := errors.Join(err, downloadedErr); err != nil {
		return err
	}
	b.raw["replace"] = map[string]any{"seconds": seconds, "copied_bytes": copied, "downloaded_bytes": downloaded}
	// The new broker needs the local records of every partition, but only manifests from the bucket.
	bound := b.restBound() - journalBytes
	b.judge(copied >= tieredPartitions*b.localBytes && copied <= bound && downloaded < 1<<20,
		"a broker was replaced in %.0f s: it received %d MiB from the other brokers (bound %d MiB), and %d bytes from "+
			"the bucket", seconds, copied>>20, bound>>20, downloaded)
	return nil
}

// readWithJava has Kafka's own consumer read and check every record.
func (b *tieredBench) readWithJava(ctx context.Context) error {
	source := filepath.Join(b.Directory, "TieredReader.java")
	jars, err := (&rig.Kafka{Cache: b.cache}).Fetch(ctx)
	if err := errors.Join(err, os.WriteFile(source, tieredReaderSource, 0o644)); err != nil {
		return err
	}
	arguments := []string{"-Xmx512m", "-XX:+UseSerialGC", "-cp", jars, source, strings.Join(b.Cluster.Seeds, ","), b.topic.Name}
	var records int64
	for _, end := range b.ends {
		arguments, records = append(arguments, fmt.Sprint(end)), records+end
	}
	began := time.Now()
	printed, _, err := rig.Run(ctx, filepath.Join(b.Directory, "tiered-reader.log"), "java", arguments...)
	if err != nil {
		return err
	}
	seconds := time.Since(began).Seconds()
	b.raw["java_seconds"] = seconds
	b.judge(rig.LastLine(printed) == fmt.Sprint(records), "Kafka's consumer read %s of %d acknowledged records from offset 0 "+
		"in %.0f s, at %.0f MB/s", rig.LastLine(printed), records, seconds, float64(records*workload.BulkValueBytes)/1e6/seconds)
	return nil
}

// topicObjects lists the objects of all topics, whose keys start with CLUSTER-ID/tTOPIC-ID.
func (b *tieredBench) topicObjects(ctx context.Context) ([]seaweed.Object, error) {
	all, err := b.Store.List(ctx, "")
	return slices.DeleteFunc(all, func(o seaweed.Object) bool {
		_, rest, _ := strings.Cut(o.Key, "/")
		return !strings.HasPrefix(rest, "t")
	}), err
}

// deleteTopic deletes the last tiered topic, and waits until its objects are gone.
func (b *tieredBench) deleteTopic(ctx context.Context) error {
	before, err := b.topicObjects(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	if err := b.Admin.PurgeTopic(ctx, b.topic.Name); err != nil {
		return err
	}
	err = rig.Await(ctx, "emptying the bucket", func() error {
		left, err := b.topicObjects(ctx)
		if len(left) > 0 {
			return fmt.Errorf("%d objects remain, such as %s", len(left), left[0].Key)
		}
		return err
	})
	if err == nil {
		b.raw["delete_seconds"] = time.Since(began).Seconds()
		b.judge(len(before) > 0, "deleting the topic removed all %d objects in %.0f s", len(before), time.Since(began).Seconds())
	}
	return err
}
