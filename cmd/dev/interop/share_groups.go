package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// setGroupConfigs sets the configs of a group, which need not exist.
func (c *cluster) setGroupConfigs(ctx context.Context, group string, values map[string]string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for name, value := range values {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	return retry(ctx, attemptTimeout, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, c.admin)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			if err := kerr.ErrorForCode(r.ErrorCode); err != nil && r.ErrorMessage != nil {
				return fmt.Errorf("setting the configs of group %s: %w: %s", group, err, *r.ErrorMessage)
			} else if err != nil {
				return fmt.Errorf("setting the configs of group %s: %w", group, err)
			}
		}
		return nil
	})
}

// checkDrained returns an error unless a share group has no lag in any of its partitions.
func (c *cluster) checkDrained(ctx context.Context, group string) error {
	// A long-lived client would keep asking a coordinator that is down.
	admin, err := c.newClient(kgo.RequestRetries(1))
	if err != nil {
		return err
	}
	defer admin.Close()
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	resp, err := req.RequestWith(ctx, admin)
	if err != nil {
		return err
	}
	partitions := 0
	for _, g := range resp.Groups {
		err = errors.Join(err, kerr.ErrorForCode(g.ErrorCode))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				partitions++
				if err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode)); err == nil && p.Lag != 0 {
					err = fmt.Errorf("group %s has a lag of %d in %s-%d (start offset %d)",
						group, p.Lag, t.Topic, p.Partition, p.StartOffset)
				}
			}
		}
	}
	if err == nil && partitions == 0 {
		err = fmt.Errorf("group %s has no partitions", group)
	}
	return err
}
