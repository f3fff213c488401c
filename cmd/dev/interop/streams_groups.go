package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// groupProtocol is a value of group.protocol in Kafka Streams. It is also the type of the group.
type groupProtocol string

const (
	classicProtocol groupProtocol = "classic"
	streamsProtocol groupProtocol = "streams"
)

// checkProtocol returns an error unless a group is listed with a type.
func (c *cluster) checkProtocol(ctx context.Context, group string, want groupProtocol) error {
	return retry(ctx, attemptTimeout, func(ctx context.Context) error {
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, c.admin)
		if err != nil {
			return err
		}
		for _, g := range resp.Groups {
			if g.Group == group && g.GroupType == string(want) {
				return nil
			}
		}
		return fmt.Errorf("group %s is not listed with type %s: %+v", group, want, resp.Groups)
	})
}

// streamsGroup is the description of a streams group.
type streamsGroup = kmsg.StreamsGroupDescribeResponseGroup

// describeStreamsGroup asks a group's coordinator. franz-go neither routes nor enables this
// request.
func (c *cluster) describeStreamsGroup(ctx context.Context, group string) (*streamsGroup, error) {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{group}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(req.Key(), req.MaxVersion())
	admin, err := c.newClient(kgo.MaxVersions(versions))
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	coordinator := kadm.NewClient(admin).FindGroupCoordinators(ctx, group)[group]
	if coordinator.Err != nil {
		return nil, coordinator.Err
	}
	resp, err := req.RequestWith(ctx, admin.Broker(int(coordinator.NodeID)))
	if err != nil {
		return nil, err
	}
	return &resp.Groups[0], kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// awaitGroup waits until the job's streams group has a state and a number of members.
func (j *visitsJob) awaitGroup(ctx context.Context, state string, members int) (g *streamsGroup, err error) {
	err = retry(ctx, j.timeout, func(ctx context.Context) (err error) {
		g, err = j.cluster.describeStreamsGroup(ctx, streamsID)
		if err == nil && (g.State != state || len(g.Members) != members) {
			err = fmt.Errorf("the group is %s with %d members, want %s with %d",
				g.State, len(g.Members), state, members)
		}
		return err
	})
	return g, err
}

// partitionsOf returns the sorted partitions of the tasks of a topology with one subtopology.
func partitionsOf(tasks []kmsg.TaskIDs) (partitions []int32) {
	for _, t := range tasks {
		partitions = append(partitions, t.Partitions...)
	}
	slices.Sort(partitions)
	return partitions
}
