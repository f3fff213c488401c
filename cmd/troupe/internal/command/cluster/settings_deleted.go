package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/tools/loss"
	"troupe/partitions/catalog"
)

// purgeHorizon is how soon a deleted topic must expire to count as lost. It allows for the clocks, and
// for the time that a person takes to answer.
const purgeHorizon = time.Minute

// purgedBy returns the deleted topics that a valid change of the cluster settings would purge.
func purgedBy(ctx context.Context, broker *client.Client, set map[string]string, unset []string,
	defaults map[string]string) (losses []loss.Loss, err error) {
	const name = catalog.DeletedTopicRetention
	if defaults[name] == "" || set[name] == "" && !slices.Contains(unset, name) {
		return nil, nil
	}
	all := catalog.ScopeCluster.Settings()
	setting := all[slices.IndexFunc(all, func(s catalog.Setting) bool { return s.Name == name })]
	value, valueErr := setting.Canonical(cmp.Or(set[name], defaults[name]))
	listed, err := broker.ListDeletedTopics(ctx, "")
	if err := errors.Join(valueErr, err); err != nil {
		return nil, err
	}
	period := (&catalog.State{ClusterSettings: map[string]string{name: value}}).DeletedRetention()
	for _, t := range listed.Topics {
		age := time.Since(time.UnixMilli(int64(t.Deleted)))
		if period.Milliseconds() < listed.UndeleteMillis && max(age, 0)+purgeHorizon >= period {
			losses = append(losses, loss.OfDeleted(t))
		}
	}
	return losses, nil
}
