package catalog

import (
	"errors"
	"strings"
	"testing"
)

func TestUnknownSettingHints(t *testing.T) {
	for _, c := range []struct {
		table      settingTable
		name, want string
	}{
		{clusterTable, "max.connections", "set gateway.connections in the broker's configuration"},
		{brokerTable, "listener.name.outside.max.connections", "set gateway.connections in"},
		{clusterTable, "log.retention.hours", "set log.retention.ms with"},
		{clusterTable, "retention.ms", "closest match: log.retention.ms"},
		{brokerTable, "num.partitions", "it is a cluster-wide setting"},
		{topicTable, "log.retention.ms", "for a topic, use retention.ms"},
		{brokerTable, "sasl.kerberos.min.time.before.relogin", "troupe user create"},
		{brokerTable, "metric.reporters", `unknown setting "metric.reporters": `},
	} {
		_, err := c.table.find(c.name, NewestLevel)
		if !errors.Is(err, ErrInvalidSetting) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}
