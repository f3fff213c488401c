package catalog

import (
	"maps"
	"strings"
)

// Below KafkaParity the catalog has no cleanup.policy. A topic whose policy includes compact has
// the sentinel as its retention.bytes, and no retention.ms unless the policy includes delete too.
//
// A user may also have set that number to keep everything, so the sentinel is never converted. A
// topic keeps it, with Topic.LegacyPolicy set, until a command names cleanup.policy or changes
// retention.bytes.
const sentinel = "9223372036854775807"

// hasSentinel reports whether settings hold the number that may encode a policy.
func hasSentinel(settings map[string]string) bool { return settings[RetentionBytes] == sentinel }

// legacyPolicy returns the policy that the sentinel encodes.
func (t *Topic) legacyPolicy() string {
	if ms, ok := t.Settings[RetentionMillis]; ok && ms != unlimited {
		return policyCompact + "," + policyDelete
	}
	return policyCompact
}

// KafkaSettings returns a copy of the settings that were set on the topic as Kafka's clients see
// them: without replicas, and with a legacy policy in place of the sentinel.
func (t *Topic) KafkaSettings() map[string]string {
	settings := make(map[string]string, len(t.Settings))
	maps.Copy(settings, t.Settings)
	delete(settings, replicas)
	if t.LegacyPolicy {
		delete(settings, RetentionBytes)
		settings[CleanupPolicy] = t.legacyPolicy()
	}
	return settings
}

// LegacySettings returns topic settings in canonical form, with cleanup.policy in the legacy
// encoding.
func LegacySettings(given map[string]string) (map[string]string, error) {
	settings, err := canonical(given, NewestLevel)
	if err != nil {
		return nil, err
	}
	encodeLegacyPolicy(settings)
	return settings, nil
}

// encodeLegacyPolicy replaces cleanup.policy in canonical settings by its legacy encoding. Where
// that cannot express the settings, the result keeps at least as many records.
func encodeLegacyPolicy(settings map[string]string) {
	policy, ok := settings[CleanupPolicy]
	if !ok {
		return
	}
	delete(settings, CleanupPolicy)
	if !strings.Contains(policy, policyDelete) {
		if settings[RetentionMillis] != unlimited {
			delete(settings, RetentionMillis)
		}
		delete(settings, RetentionBytes)
	}
	if bytes, ok := settings[RetentionBytes]; strings.Contains(policy, policyCompact) && (!ok || bytes == unlimited) {
		settings[RetentionBytes] = sentinel
	}
}
