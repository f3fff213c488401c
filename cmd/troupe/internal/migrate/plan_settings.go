package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// planSettings names the broker settings for groups, transactions and topic deletion that differ
// between the clusters. They are not copied from Kafka, because they would also affect the target's
// other clients.
func (p *planner) planSettings(ctx context.Context) error {
	target, err := p.Target.ExportMetadata(ctx, false)
	if err != nil {
		return err
	}
	l, err := p.link(ctx)
	if err != nil {
		return err
	}
	current := map[string]string{catalog.DeleteTopicEnable: cmp.Or(target.Settings[catalog.DeleteTopicEnable], "true")}
	for _, s := range catalog.CoordinatorTable() {
		current[s.Name] = cmp.Or(target.Settings[s.Name], s.Default)
	}
	configs, err := p.Source.brokerConfigs(ctx, slices.Sorted(maps.Keys(current)))
	if err != nil {
		p.addWarning("the settings for groups and transactions are not compared for all of the source's brokers, "+
			"which needs the permission DescribeConfigs on the cluster: %v", err)
	}
	lines := map[string]bool{} // Kafka's brokers usually agree, but need not
	for _, c := range configs {
		have, known := current[c.Name]
		carried := l.client != nil && c.Source != kmsg.ConfigSourceDefaultConfig // see standby.Pass.CopySettings
		if known && !carried && c.Value != nil && *c.Value != have {
			lines[settingDifference(c.Name, *c.Value, have)] = true
		}
	}
	p.Warnings = append(p.Warnings, slices.Sorted(maps.Keys(lines))...)
	return ctx.Err()
}

func settingDifference(name, source, target string) string {
	text := fmt.Sprintf("%s is %s in the source and %s in the target", name, source, target)
	if name == catalog.TransactionMaxTimeout {
		from, _ := strconv.Atoi(source)
		if to, _ := strconv.Atoi(target); from < to {
			return text + ", which admits all of the source's producers"
		}
		text += ", which rejects producers with a longer timeout"
	}
	return fmt.Sprintf("%s; to keep it, run `troupe cluster settings --set %s=%s`", text, name, source)
}

// brokerConfigs returns some settings of each broker that responds, and the first error.
func (s *Source) brokerConfigs(ctx context.Context, names []string) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics = []kmsg.MetadataRequestTopic{} // nil would list all
	cluster, err := metadata.RequestWith(ctx, s.Client)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, b := range cluster.Brokers {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(b.NodeID)), ConfigNames: names,
		})
	}
	var all []kmsg.DescribeConfigsResponseResourceConfig
	for _, shard := range s.Client.RequestSharded(ctx, req) {
		resp, ok := shard.Resp.(*kmsg.DescribeConfigsResponse)
		if !ok || shard.Err != nil {
			err = cmp.Or(err, shard.Err)
			continue
		}
		for _, r := range resp.Resources {
			all, err = append(all, r.Configs...), cmp.Or(err, kerr.ErrorForCode(r.ErrorCode))
		}
	}
	return all, err
}
