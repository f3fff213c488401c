package rig

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"troupe/cmd/internal/launch"
	"troupe/gateway/client"
	"troupe/simulation/seaweed"
)

// FullSegmentBytes is the default size of an uploaded segment.
const FullSegmentBytes = 64 << 20

// UploadedBytes names a broker's counter.
const UploadedBytes = "troupe_cmd_object_store_sent_bytes_total"

// Tier is a cluster of Troupe with an object store.
type Tier struct {
	Troupe, Directory string // the binary, and where its commands' output goes
	Store             *seaweed.Server
	Cluster           *Cluster
	Admin             *client.Client
}

// SetBucket makes the cluster use the store. data is the first broker's data directory.
func (t *Tier) SetBucket(ctx context.Context, data string) error {
	return Await(ctx, "setting the bucket", func() error { // the feature level must rise first
		return t.Operate(ctx, "cluster", "settings", "--set", "remote.storage.url=s3://"+seaweed.Bucket,
			"--secret-file", filepath.Join(data, "secret"))
	})
}

// Operate runs a troupe command through the first broker.
func (t *Tier) Operate(ctx context.Context, arguments ...string) error {
	ctx, cancel := context.WithTimeout(ctx, SettleTimeout)
	defer cancel()
	arguments = append(arguments, "--broker", t.Cluster.Layout[0].Native)
	_, _, err := Run(ctx, filepath.Join(t.Directory, "troupe-"+arguments[1]+".log"), t.Troupe, arguments...)
	return err
}

// Counter returns the sum of a counter over some brokers.
func (t *Tier) Counter(ctx context.Context, name string, brokers ...launch.Broker) (sum int64, err error) {
	path := filepath.Join(t.Directory, "metrics.txt")
	for _, broker := range brokers {
		if err := Download(ctx, "http://"+broker.HTTP+"/metrics", path); err != nil {
			return 0, err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return 0, err
		}
		var value float64
		_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
		if _, err := fmt.Sscan(rest, &value); err != nil {
			return 0, fmt.Errorf("the broker at %s reports no %s: %w", broker.HTTP, name, err)
		}
		sum += int64(value)
	}
	return sum, nil
}

// AwaitUploads waits until no partition of a topic has a full segment to upload.
func (t *Tier) AwaitUploads(ctx context.Context, topic string, segmentBytes int64) error {
	return Await(ctx, "waiting for uploads", func() error {
		described, err := t.Admin.DescribeTopic(ctx, topic)
		if err != nil {
			return err
		}
		for _, p := range described.Partitions {
			if !p.Ready || p.Tier == nil || p.Tier.Backlog >= segmentBytes {
				return fmt.Errorf("partition %d (ready: %t) has the tier %+v", p.Partition, p.Ready, p.Tier)
			}
		}
		return nil
	})
}

// DeprioritizeStore gives the store only the CPU time that the brokers and clients leave. A real store
// runs on other machines, and would not delay them. This needs /proc.
func (t *Tier) DeprioritizeStore() {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", t.Store.PID()))
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, 19) // the thread may have ended
		}
	}
}
