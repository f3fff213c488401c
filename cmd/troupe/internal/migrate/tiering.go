package migrate

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func (e topicExport) tiered() bool { return e.effective[catalog.RemoteStorageEnable] == "true" }

func isTieringSetting(name, _ string) bool {
	return strings.HasPrefix(name, "remote.") || strings.HasPrefix(name, "local.retention.")
}

// fitTiering drops remote.storage.enable from the topics that the target cannot tier.
func (m *Migration) fitTiering(ctx context.Context, all map[string]topicExport) error {
	export := sync.OnceValues(func() (*protocol.ExportMetadataResponse, error) {
		return m.Target.ExportMetadata(ctx, false)
	})
	for name, e := range all {
		if !e.tiered() {
			continue
		}
		var reason string
		switch target, err := export(); {
		case err != nil:
			return err
		case e.Compacted:
			reason = "Troupe cannot tier a compacted topic"
		case target.Settings[catalog.RemoteStorageURL] == "":
			reason = "the target has no bucket in the cluster setting " + catalog.RemoteStorageURL
		default:
			continue
		}
		delete(e.effective, catalog.RemoteStorageEnable)
		delete(e.Topic.Settings, catalog.RemoteStorageEnable)
		e.Dropped = append(e.Dropped, fmt.Sprintf("%s=true is not copied: %s, so all records, including the tiered "+
			"ones, are copied to the brokers' disks", catalog.RemoteStorageEnable, reason))
		all[name] = e
	}
	return nil
}

// isTiered reports whether a topic of the source is known to use tiered storage.
func (s *Source) isTiered(ctx context.Context, topic string) bool {
	req, resource := kmsg.NewPtrDescribeConfigsRequest(), kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, s.Client)
	return err == nil && len(resp.Resources) == 1 && translateSettings(Topic{}, resp.Resources[0].Configs).tiered()
}
