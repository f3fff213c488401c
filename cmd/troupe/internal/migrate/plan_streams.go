package migrate

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// planStreamsGroups warns about what the source's streams groups would lack in the target.
func (p *planner) planStreamsGroups(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	if l, err := p.link(ctx); err != nil || l.client != nil { // see standby.Pass.CopyGroupSettings
		return err
	}
	target, err := p.Target.ExportMetadata(ctx, false)
	if err != nil {
		return err
	}
	const setting = catalog.StreamsStandbyReplicas
	have := map[string]string{}
	for _, g := range target.Groups {
		have[g.Group] = g.Settings[setting]
	}
	values, err := p.Source.groupSetting(ctx, names, setting)
	if err != nil {
		p.addWarning("%s is not copied, and cannot be read for all streams groups, which needs the permission "+
			"DescribeConfigs on them: %v", setting, err)
	}
	for _, name := range names {
		if value, set := values[name]; set && value != have[name] {
			p.addWarning("the streams group %q has %s=%s, which is not copied; set it in the target with kafka-configs "+
				"--entity-type groups", name, setting, value)
		}
	}
	return ctx.Err()
}

// groupSetting returns a setting's value for each group that has its own, and the first error.
func (s *Source) groupSetting(ctx context.Context, groups []string, setting string) (_ map[string]string, first error) {
	values := map[string]string{}
	for some := range slices.Chunk(groups, describeConfigsTopics) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range some {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name, ConfigNames: []string{setting},
			})
		}
		resp, err := req.RequestWith(ctx, s.Client)
		if err != nil {
			return values, err
		}
		for _, r := range resp.Resources {
			first = cmp.Or(first, kerr.ErrorForCode(r.ErrorCode))
			for _, c := range r.Configs {
				if c.Name == setting && c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
					values[r.ResourceName] = *c.Value
				}
			}
		}
	}
	return values, first
}
