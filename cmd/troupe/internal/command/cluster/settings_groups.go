package cluster

import (
	"context"
	"errors"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
)

// expiredBy returns the groups whose offsets a valid change of the cluster settings would delete.
func expiredBy(ctx context.Context, broker *client.Client, set map[string]string, unset []string) view.ExpiringGroups {
	const name = catalog.OffsetsRetention
	expiring := view.ExpiringGroups{Names: []string{}}
	if set[name] == "" { // without the setting, only offsets that are of no use expire unannounced
		return expiring
	}
	before, err := broker.ClusterSettings(ctx, nil, nil) // the user may lack the permission
	was, _ := (&catalog.State{ClusterSettings: before}).ClusterDuration(name)
	period, _ := (&catalog.State{ClusterSettings: changedSettings(before, set, unset)}).ClusterDuration(name)
	if err == nil && period >= was {
		return expiring
	}
	listed, err := broker.ListGroups(ctx)
	expires := make([]bool, len(listed))
	if err == nil {
		err = task.Range(ctx, len(listed), cli.DescribeConcurrency, func(ctx context.Context, i int) (err error) {
			if listed[i].Members == 0 {
				expires[i], err = losesOffsets(ctx, broker, listed[i].Group, period)
			}
			return err
		})
	}
	for i, g := range listed {
		if expires[i] {
			expiring.Names = append(expiring.Names, g.Group)
		}
	}
	expiring.Incomplete = err != nil
	return expiring
}

// losesOffsets reports whether a group without members has been idle for about period. It assumes so if
// the user may not describe the group, or the broker is too old to tell.
func losesOffsets(ctx context.Context, broker *client.Client, group string, period time.Duration) (bool, error) {
	g, err := broker.DescribeGroup(ctx, group)
	switch {
	case errors.Is(err, protocol.CodeUnknownGroup):
		return false, nil
	case errors.Is(err, protocol.CodeNotAuthorized):
		return true, nil
	case err != nil:
		return false, err
	}
	idle := max(time.Since(time.UnixMilli(int64(g.IdleSince))), 0)
	return len(g.Members) == 0 && idle+purgeHorizon >= period, nil
}
