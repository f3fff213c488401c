package real

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"path/filepath"
	"strings"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/simulation/seaweed"
)

const (
	tieredName       = "tiered"
	tieredPartitions = 3
	// tieredShare is the rate of the tiered topic, relative to that of the main one.
	tieredShare = 0.25
	// tieredFilling is the max padding of a value. A long run writes several times what a replica may keep.
	tieredFilling = 2000
	// maxLocalBytes is the size of a replica's log once all its records are tiered: two log segments.
	maxLocalBytes = 4 << 20
	// sweepTimeout covers the listings in which a leader finds an upload that took effect late.
	sweepTimeout = 2 * time.Minute
	// tieredHistoryName is the file that holds the history of the tiered topic after a failed run.
	tieredHistoryName = "tiered-history.jsonl"
)

var (
	// errNotTiered means that records stay on the brokers' disks although the store is up.
	errNotTiered = errors.New("not done with its uploads")
	// errOrphans means that the bucket does not hold exactly the objects that the partitions need.
	errOrphans = errors.New("inconsistent with its bucket")
)

// Tiering is the part of a report that covers the tiered topic.
type Tiering struct {
	Acknowledged, Read      int   // records; Read is the total of all readers
	Segments, Bytes         int64 // in the bucket at the end
	StoreKills, StorePauses int
}

func (t *Tiering) print(line func(name, format string, arguments ...any)) {
	line("tiering", "%d records acknowledged, %d consumed; %d segments with %.1f MiB in the bucket; "+
		"%d x store kill, %d x store pause",
		t.Acknowledged, t.Read, t.Segments, float64(t.Bytes)/(1<<20), t.StoreKills, t.StorePauses)
}

// tieredTopic is the object store of a run, and the clients of the topic that uses it.
type tieredTopic struct {
	store       *seaweed.Server
	forwarder   net.Listener // nil without namespaces
	environment []string     // of the brokers
	load        *workload    // nil until the topic exists
	complete    bool         // a reader has read every partition to its end
}

func (t *tieredTopic) stop() {
	if t.load != nil && t.load.stop != nil {
		t.load.finish()
	}
	if t.forwarder != nil {
		t.forwarder.Close()
	}
	t.store.Kill()
}

// createTiered creates a topic whose records move to the bucket within seconds. So consumers that seek
// back read from both tiers.
func (r *run) createTiered(ctx context.Context, c *client.Client) error {
	if r.tiered == nil {
		return nil
	}
	first, secret := r.brokers[0], filepath.Join(r.directory, secretName)
	if !r.network.namespaces {
		secret = filepath.Join(first.data(), secretName)
	}
	line := fmt.Sprintf("cluster settings --set %s=s3://%s --secret-file %s", catalog.RemoteStorageURL, seaweed.Bucket, secret)
	if _, err := r.command(ctx, first.program, "", []string{first.gateway}, line); err != nil {
		return err
	}
	made, err := c.CreateTopic(ctx, tieredName, tieredPartitions, map[string]string{"replicas": fmt.Sprint(brokers),
		catalog.RemoteStorageEnable: "true", "local.retention.ms": "2000", "segment.ms": "1000"})
	if err != nil {
		return err
	}
	history := r.chronicle.forTopic(tieredName, made.TopicID)
	r.tiered.load = &workload{topic: tieredName, chronicle: history, gateways: r.gateways(), seed: r.config.Seed + 1,
		shape: shape{partitions: tieredPartitions, rate: tieredShare * r.shape.rate, filling: tieredFilling}}
	r.report.Tiering = new(Tiering)
	return nil
}

// tieredWritable is workload.writable for the tiered topic. The last uploads run during the next steps.
func (r *run) tieredWritable(ctx context.Context) error {
	if r.tiered == nil {
		return nil
	}
	return r.tiered.load.writable(ctx)
}

// checkTiered waits until all records are in the bucket and the logs are trimmed. It then waits until
// the bucket has no other objects, and reads the records from it.
func (r *run) checkTiered(ctx context.Context) error {
	t := r.tiered
	if t == nil {
		return nil
	}
	if err := r.awaitUploads(ctx, tieredName); err != nil {
		return err
	}
	err := r.until(ctx, sweepTimeout, errOrphans, func(ctx context.Context, c *client.Client) string {
		segments, err := CheckBucket(ctx, c, t.store, tieredName)
		if err != nil {
			return err.Error()
		}
		for _, partition := range segments {
			for _, o := range partition {
				r.report.Tiering.Segments++
				r.report.Tiering.Bytes += o.Size
			}
		}
		return ""
	})
	if err == nil {
		_, err = r.readAll(ctx, t.load)
	}
	t.complete = err == nil
	return err
}

// awaitUploads waits until all records of some topics are in the bucket.
func (r *run) awaitUploads(ctx context.Context, topics ...string) error {
	return r.until(ctx, settleTimeout, errNotTiered, func(ctx context.Context, c *client.Client) string {
		for _, topic := range topics {
			if why := notTiered(ctx, c, topic); why != "" {
				return fmt.Sprintf("topic %s: %s", topic, why)
			}
		}
		return ""
	})
}

// notTiered returns why a partition still has local records, or "".
func notTiered(ctx context.Context, c *client.Client, name string) string {
	topic, err := c.DescribeTopic(ctx, name)
	if err != nil {
		return err.Error()
	}
	for _, p := range topic.Partitions {
		if p.Tier == nil || p.Tier.End == 0 || p.Tier.End < p.HighWatermark || p.Bytes > maxLocalBytes {
			return fmt.Sprintf("partition %d ends at offset %d, and has %d local bytes; its tier is %+v",
				p.Partition, p.HighWatermark, p.Bytes, p.Tier)
		}
	}
	return ""
}

// finishTiered stops the clients of the tiered topic, and checks their history.
func (r *run) finishTiered() {
	t := r.tiered
	if t == nil {
		return
	}
	t.load.finish()
	c := t.load.chronicle
	r.report.Tiering.Acknowledged, r.report.Tiering.Read = c.acknowledged, c.records
	if v := checkHistory(&c.history, t.complete); v != nil {
		c.violate(v.Invariant, v.Evidence)
	}
}

// CheckBucket checks that a topic's prefix holds nothing but its objects: for each partition one
// manifest, and the segments that its leader reports. It returns each partition's segments in order.
// The check can fail while a partition uploads or deletes objects.
func CheckBucket(ctx context.Context, c *client.Client, store *seaweed.Server, topic string) ([][]seaweed.Object, error) {
	prefix, partitions, err := describeTiered(ctx, c, topic)
	if err != nil {
		return nil, err
	}
	listed, err := store.List(ctx, prefix)
	if err != nil {
		return nil, err
	}
	return matchObjects(listed, prefix, partitions)
}

// describeTiered returns the prefix of a topic's objects, and its partitions.
func describeTiered(ctx context.Context, c *client.Client, topic string) (string, []protocol.DescribedPartition, error) {
	cluster, err := c.DescribeCluster(ctx)
	if err != nil {
		return "", nil, err
	}
	described, err := c.DescribeTopic(ctx, topic)
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("%v/%v/", cluster.Cluster, described.TopicID), described.Partitions, nil
}

func matchObjects(listed []seaweed.Object, prefix string, partitions []protocol.DescribedPartition) ([][]seaweed.Object, error) {
	segments, matched := make([][]seaweed.Object, len(partitions)), 0
	for i, p := range partitions {
		if p.Tier == nil {
			return nil, fmt.Errorf("partition %d reports no tier", p.Partition)
		}
		var manifests, bytes int64
		for _, o := range listed {
			switch {
			case !strings.HasPrefix(o.Key, fmt.Sprintf("%s%d/", prefix, p.Partition)):
			case path.Ext(o.Key) == ".manifest":
				manifests++
			default:
				segments[i], bytes = append(segments[i], o), bytes+o.Size
			}
		}
		if manifests != 1 || int64(len(segments[i])) != p.Tier.Segments || bytes != p.Tier.Bytes {
			return nil, fmt.Errorf("partition %d reports %d segments with %d bytes, but the bucket has %d manifests, "+
				"and %d segments with %d bytes", p.Partition, p.Tier.Segments, p.Tier.Bytes, manifests, len(segments[i]), bytes)
		}
		matched += 1 + len(segments[i])
	}
	if matched < len(listed) {
		return nil, fmt.Errorf("%d objects in the bucket belong to no partition", len(listed)-matched)
	}
	return segments, nil
}
