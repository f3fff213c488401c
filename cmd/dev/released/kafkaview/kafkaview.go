package kafkaview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Connect returns a client that logs in with SCRAM. The caller closes it.
func Connect(address, user, password string, options ...kgo.Opt) (*kgo.Client, error) {
	login := scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	return kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.SASL(login))...)
}

// Report returns sorted lines: one for each retention setting of each topic, and one for each
// committed offset.
func Report(ctx context.Context, address, user, password string) (string, error) {
	client, err := Connect(address, user, password)
	if err != nil {
		return "", err
	}
	defer client.Close()
	settings, err := retentionSettings(ctx, client)
	if err != nil {
		return "", fmt.Errorf("describe topics: %w", err)
	}
	offsets, err := committedOffsets(ctx, client)
	if err != nil {
		return "", fmt.Errorf("describe groups: %w", err)
	}
	return strings.Join(slices.Sorted(slices.Values(append(settings, offsets...))), ""), nil
}

func retentionSettings(ctx context.Context, client *kgo.Client) (lines []string, err error) {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range metadata.Topics {
		if !t.IsInternal {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: *t.Topic,
				ConfigNames: []string{"cleanup.policy", "retention.bytes", "retention.ms"},
			})
		}
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
		for _, c := range r.Configs {
			lines = append(lines, fmt.Sprintf("topic %s: %s=%s\n", r.ResourceName, c.Name, *c.Value))
		}
	}
	return lines, err
}

func committedOffsets(ctx context.Context, client *kgo.Client) (lines []string, err error) {
	groups, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	err = kerr.ErrorForCode(groups.ErrorCode)
	for _, g := range groups.Groups {
		if strings.EqualFold(g.GroupType, "share") { // it has no committed offsets
			continue
		}
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group = g.Group
		resp, failed := req.RequestWith(ctx, client)
		if failed != nil {
			return nil, failed
		}
		err = errors.Join(err, kerr.ErrorForCode(resp.ErrorCode))
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				metadata := ""
				if p.Metadata != nil {
					metadata = *p.Metadata
				}
				lines = append(lines, fmt.Sprintf("group %s (%s): %s/%d at %d, metadata %q\n",
					g.Group, g.GroupType, t.Topic, p.Partition, p.Offset, metadata))
			}
		}
	}
	return lines, err
}
