package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

const (
	// In each paceInterval, a restore may write 1/paceShare of the free space. That is slow enough for
	// reports of free space that are three seconds old.
	paceInterval = 250 * time.Millisecond
	paceShare    = 32
	// paceMargin is the free space that is left to other writers, on all but tiny disks.
	paceMargin = 64 << 20
	// describeInterval is the min time between two descriptions of the topics.
	describeInterval = 5 * time.Second
	// uploadTimeout is how long a restore waits for space while nothing is uploaded.
	uploadTimeout = 2 * time.Minute
)

// uploadPacer slows a restore of tiered topics down as the brokers' disks fill, so that uploads keep
// up. Retries alone would not do: followers write even to a full disk, and other clients' writes
// would fail. It is safe for concurrent use.
type uploadPacer struct {
	client   *client.Client
	observer Observer
	topics   []string // that upload their records
	timeout  time.Duration

	mu     sync.Mutex // held while a request waits
	off    bool       // no upload is expected
	credit int64      // bytes that may be sent; a request may overdraw it

	measuredAt, describedAt time.Time
	brokers                 map[id.Node]bool // with replicas of the topics
	uploaded                int64            // the most tiered bytes that the topics were seen with
	uploadedAt              time.Time        // when that last grew
	problem                 string           // why a leader cannot upload, or ""
}

func (r *restoration) newUploadPacer() *uploadPacer {
	p := &uploadPacer{client: r.client, observer: r.Observer, timeout: uploadTimeout}
	for _, t := range r.topics {
		if !r.NoTiering && t.Settings[tieringSetting] == "true" && t.Settings[noUploadSetting] != "true" {
			p.topics = append(p.topics, t.Name)
		}
	}
	p.off = len(p.topics) == 0
	return p
}

// send calls write once the disks have space for so many bytes, and again if one is full after all.
func (p *uploadPacer) send(ctx context.Context, bytes int, write func() error) error {
	began := time.Now()
	for rejected := false; ; rejected = true {
		paced, err := p.wait(ctx, bytes, began, rejected)
		if err == nil {
			err = write()
		}
		if !paced || !errors.Is(err, client.CodeDiskFull) {
			return err
		}
	}
}

// wait waits for credit. paced is false once waiting is useless: the remaining records may still fit.
func (p *uploadPacer) wait(ctx context.Context, bytes int, began time.Time, rejected bool) (paced bool, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rejected {
		p.credit = min(p.credit, 0)
	}
	for !p.off && p.credit <= 0 {
		if task.Sleep(ctx, paceInterval-time.Since(p.measuredAt)) != nil {
			return false, ctx.Err()
		}
		if err := p.measure(ctx); err != nil {
			return false, err
		}
		if p.off = min(time.Since(began), time.Since(p.uploadedAt)) > p.timeout; p.off {
			p.observer.Warn(fmt.Sprintf("a broker's disk is nearly full, and nothing was uploaded for %v, so the restore "+
				"no longer waits for uploads: %s", p.timeout,
				cmp.Or(p.problem, "the disks must hold the local retention, and all topics that are not tiered")))
		}
	}
	p.credit -= int64(bytes)
	return !p.off, nil
}

// measure adds the credit for one paceInterval.
func (p *uploadPacer) measure(ctx context.Context) error {
	if time.Since(p.describedAt) >= describeInterval {
		if err := p.describe(ctx); err != nil {
			return err
		}
	}
	cluster, err := p.client.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	var free []int64
	for _, n := range cluster.Nodes {
		if p.brokers[n.Node] && n.DiskTotal > 0 {
			free = append(free, max(0, n.DiskFree-n.DiskReserve-min(paceMargin, n.DiskTotal/20)))
		}
	}
	if len(free) == 0 {
		p.credit = 1 // for one request
	} else {
		p.credit += slices.Min(free) / paceShare
	}
	p.measuredAt = time.Now()
	return nil
}

// describe finds the topics' brokers, and the progress of their uploads.
func (p *uploadPacer) describe(ctx context.Context) error {
	var uploaded int64
	p.brokers, p.problem = map[id.Node]bool{}, ""
	for _, name := range p.topics {
		topic, err := p.client.DescribeTopic(ctx, name)
		if err != nil {
			return err
		}
		for _, partition := range topic.Partitions {
			for _, m := range partition.Members {
				p.brokers[m.Node] = true
			}
			if s := partition.Tier; s != nil {
				uploaded, p.problem = uploaded+s.Bytes, cmp.Or(p.problem, s.Problem)
			}
		}
	}
	if p.describedAt = time.Now(); uploaded > p.uploaded {
		p.uploaded, p.uploadedAt = uploaded, p.describedAt
	}
	return nil
}
