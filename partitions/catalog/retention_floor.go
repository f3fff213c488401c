package catalog

import (
	"fmt"
	"maps"
	"strconv"
)

// keepsRetentionInherited makes a restored or undeleted topic inherit at least the limit by age that its original
// inherited, and reports whether it could. As the topic's own value, that limit would delete unfinished jobs.
func (t *Topic) keepsRetentionInherited(original *Topic) bool {
	was, now := original.number(RetentionMillis), t.number(RetentionMillis)
	if !t.InheritsRetention || was < 0 {
		return false
	}
	if now >= 0 && now < was {
		t.RetentionFloor = was
		t.Inherited = t.withRetentionFloor(t.Inherited)
	}
	return true
}

// raiseRetentionFloor lets a mirror follow a source that inherits its limit by age. The topic's other values stay.
func (t *Topic) raiseRetentionFloor(floor int64, s *State) error {
	if t.Restore.Phase != RestoreLoading {
		return fmt.Errorf("topic %q takes a least retention only while it is being copied: %w", t.Name, ErrInvalidSetting)
	}
	before := *t
	t.InheritsRetention, t.RetentionFloor = true, max(t.RetentionFloor, floor)
	t.Inherited = inheritedFrom(s.ClusterSettings).of(t)
	for _, name := range []string{CleanupPolicy, RetentionBytes} { // a topic inherits these along with the age
		if value := before.value(name); t.value(name) != value {
			settings := map[string]string{name: value}
			maps.Copy(settings, t.Settings)
			t.Settings = settings
		}
	}
	return nil
}

// withRetentionFloor returns the cluster's defaults as they apply to the topic.
func (t *Topic) withRetentionFloor(defaults map[string]string) map[string]string {
	if t.RetentionFloor == 0 {
		return defaults
	}
	plain := Topic{InheritsRetention: true, Inherited: defaults}
	if n := plain.number(RetentionMillis); n < 0 || n >= t.RetentionFloor {
		return defaults
	}
	raised := map[string]string{}
	maps.Copy(raised, defaults)
	raised[RetentionMillis] = strconv.FormatInt(t.RetentionFloor, 10)
	return raised
}

func (s *State) hasRetentionFloor() bool {
	for t := range s.StoredTopics() {
		if t.RetentionFloor != 0 {
			return true
		}
	}
	return false
}
