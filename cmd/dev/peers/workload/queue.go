package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The records of a backlog. The batch size is the default of Kafka's Java producer. It matters,
// because a share consumer locks whole batches.
const (
	BacklogValueBytes = 100
	BacklogBatchBytes = 16 << 10
)

// Fill appends the records with the numbers from first to below next, spread evenly over the
// partitions. If keyed is set, every tenth record repeats the previous record's key, and the others
// have new keys.
func (t Topic) Fill(ctx context.Context, seeds []string, first, next int, keyed bool) error {
	const writers = 4 // one would wait for a few small batches at a time
	p := &producers{target: target{
		Workload: Workload{Partitions: t.Partitions, valueBytes: BacklogValueBytes},
		seeds:    seeds, topic: t.Name, values: newValues(BacklogValueBytes),
	}}
	err := p.connect(ctx, writers, kgo.ProducerBatchMaxBytes(BacklogBatchBytes), kgo.ProducerLinger(linger),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer p.Close()
	var running sync.WaitGroup
	errs, count := make([]error, writers), p.count
	for w, c := range p.clients {
		running.Go(func() {
			from, to := first+(next-first)*w/writers, first+(next-first)*(w+1)/writers
			for i := from; i < to && errs[w] == nil; i++ {
				r := &kgo.Record{Value: p.value(i), Partition: int32(i % t.Partitions)}
				if keyed {
					r.Key = strconv.AppendInt(nil, int64(i-i%10/9), 10)
				}
				c.Produce(context.Background(), r, count)
				if (i-from)%window == window-1 || i == to-1 {
					errs[w] = c.Flush(ctx)
				}
			}
		})
	}
	running.Wait()
	if failure := p.failure.Load(); failure != nil {
		return *failure
	}
	return errors.Join(errors.Join(errs...), p.Verify(ctx))
}

// SetConfigs sets configs of a topic or a group.
func SetConfigs(ctx context.Context, seeds []string, kind kmsg.ConfigResourceType, name string,
	configs map[string]string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for name, value := range configs {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	return withAdmin(ctx, seeds, nil, func(ctx context.Context, c *kgo.Client) error {
		response, err := request.RequestWith(ctx, c)
		if err == nil && len(response.Resources) != 1 {
			err = errors.New("no response for the resource")
		}
		if err == nil {
			err = kerr.ErrorForCode(response.Resources[0].ErrorCode)
		}
		if err != nil {
			return fmt.Errorf("set the configs of %s: %w", name, err)
		}
		return nil
	})
}

// CheckLag returns an error unless a share group has finished exactly the given number of records.
// The group must have started at the beginning of the topic.
func (t Topic) CheckLag(ctx context.Context, seeds []string, group string, finished int64) error {
	topic := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.Name}
	for i := range t.Partitions {
		topic.Partitions = append(topic.Partitions, int32(i))
	}
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{
		{GroupID: group, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{topic}},
	}
	return withAdmin(ctx, seeds, nil, func(ctx context.Context, c *kgo.Client) error {
		ends, err := endOffsets(ctx, c, t.Name, t.Partitions)
		if err != nil {
			return err
		}
		response, err := request.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		var got int64
		for _, g := range response.Groups {
			err = errors.Join(err, kerr.ErrorForCode(g.ErrorCode))
			for _, t := range g.Topics {
				for _, p := range t.Partitions {
					err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
					if p.Lag >= 0 {
						got += ends[p.Partition] - p.Lag
					}
				}
			}
		}
		if err == nil && got != finished {
			err = fmt.Errorf("group %s consumed %d records, but its lag implies %d", group, finished, got)
		}
		return err
	})
}
