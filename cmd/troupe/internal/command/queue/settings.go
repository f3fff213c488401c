package queue

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/position"
	"troupe/partitions/catalog"
)

// queueSettingFlags are the flags of create and alter that each set one group setting.
var queueSettingFlags = []struct{ flag, setting, usage string }{
	{"backoff", catalog.QueueBackoff, "`DURATION` to wait before the first retry; doubles with each retry (1s in a new queue)"},
	{"max-backoff", catalog.QueueMaxBackoff, "max `DURATION` to wait before a retry (default 15m)"},
	{"max-deliveries", catalog.QueueDeliveryLimit, "stop retrying a record after `N` deliveries (12 in a new queue)"},
	{"dead-letters", catalog.QueueDeadLetterTopic,
		"`TOPIC` for records that are rejected or reach --max-deliveries; created if necessary"},
	{"lock-duration", catalog.QueueLockDuration,
		"`DURATION` after which the records of an unresponsive worker are delivered again (default 30s)"},
	{"order", catalog.QueueOrder,
		"delivery `ORDER`: none (default) or key (records with the same key are delivered in order, one at a time)"},
	{"delay", catalog.QueueDelay, "deliver each record this `DURATION` after its timestamp (default 0s)"},
}

const queueSettingsHelp = `Common settings have their own flags, such as --backoff. Use --set for any other setting.
"troupe queue describe" shows the settings, and QUEUES.md explains them.
Durations take a unit, as in 500ms, 30s or 2h.`

// addQueueSettingFlags adds the flags that queueSettingsOf reads.
func addQueueSettingFlags(s *cli.Session, command *cobra.Command) {
	for _, f := range queueSettingFlags {
		command.Flags().String(f.flag, "", f.usage)
	}
	command.Flags().StringArray("set", nil, "queue setting as name=value (repeatable)")
	addScheduleFlags(command)
	s.CompleteTopicFlag(command, "dead-letters")
	cli.CompleteWords(command, "order", "none", "key")
}

// queueSettingsOf returns the settings on a command line, validated and in canonical form.
func queueSettingsOf(c *cobra.Command) (map[string]string, error) {
	pairs, err := c.Flags().GetStringArray("set")
	if err != nil {
		return nil, err
	}
	settings, err := cli.ParseSettings(pairs)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		setting, err := queueSetting(name)
		if err != nil {
			return nil, err
		}
		if settings[name], err = setting.Canonical(settings[name]); err != nil {
			return nil, cli.AsUsageError(err)
		}
	}
	for _, f := range queueSettingFlags {
		if !c.Flags().Changed(f.flag) {
			continue
		}
		if _, twice := settings[f.setting]; twice {
			return nil, terminal.Usagef("--%s and --set %s cannot be used together", f.flag, f.setting)
		}
		if settings[f.setting], err = flagSetting(f.flag, f.setting, c.Flags().Lookup(f.flag).Value.String()); err != nil {
			return nil, err
		}
	}
	return settings, addScheduleSetting(c, settings)
}

// flagSetting returns the canonical value of the setting behind a flag.
func flagSetting(flag, name, text string) (string, error) {
	setting, err := queueSetting(name)
	if err != nil {
		return "", err
	}
	value := text
	if setting.Unit == "ms" {
		d, err := position.ParseDuration(text)
		if err != nil {
			return "", terminal.Usagef("invalid value %q for --%s: must be a duration such as 500ms, 30s or 2h", text, flag)
		}
		value = view.Decimal(d.Milliseconds())
	}
	value, err = setting.Canonical(value)
	if err == nil {
		return value, nil
	}
	var low, high time.Duration
	if n, _ := fmt.Sscanf(setting.Range, "%d to %d", &low, &high); n == 2 && setting.Unit == "ms" {
		return "", terminal.Usagef("invalid value %q for --%s: must be %v to %v", text, flag, low*time.Millisecond,
			high*time.Millisecond)
	}
	return "", terminal.Usagef("%s", strings.Replace(cli.AsUsageError(err).Error(), " for "+name, " for --"+flag, 1))
}

// queueSetting returns the group setting of queues with the given name.
func queueSetting(name string) (*catalog.Setting, error) {
	var names []string
	for _, setting := range catalog.ScopeGroup.Settings() {
		switch {
		case !strings.HasPrefix(setting.Name, "share.") && !strings.HasPrefix(setting.Name, "errors."):
		case setting.Name == name:
			return &setting, nil
		default:
			names = append(names, setting.Name)
		}
	}
	for _, f := range queueSettingFlags {
		if f.flag == name {
			return nil, terminal.Usagef("unknown queue setting %q; --%s sets %s", name, f.flag, f.setting)
		}
	}
	return nil, terminal.Usagef("unknown queue setting %q (closest match: %s)", name, catalog.Nearest(name, names))
}
