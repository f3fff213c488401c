package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions/catalog"
)

// settings lists the lines that describe the cluster.
var settings = map[string]struct {
	usage string
	set   func(*Scenario, *words) error
}{
	"seed": {"seed NUMBER", func(s *Scenario, w *words) error {
		n, err := w.number("seed", 0, 1<<62)
		s.Seed = uint64(n)
		return err
	}},
	"brokers": {"brokers NUMBER", func(s *Scenario, w *words) (err error) {
		s.brokers, err = w.number("broker count", 1, maxBrokers)
		s.machines = s.brokers
		return err
	}},
	"topic":   {"topic NAME [partitions NUMBER] [replicas NUMBER] [compacted]", (*Scenario).topic},
	"segment": {"segment BYTES", func(s *Scenario, w *words) (err error) { s.segment, err = w.number("bytes", 1<<10, 1<<24); return err }},
	"checkpoint": {"checkpoint BYTES", func(s *Scenario, w *words) (err error) {
		s.checkpoint, err = w.number("bytes", 1<<10, 1<<24)
		return err
	}},
	"scrub": {"scrub BYTES", func(s *Scenario, w *words) (err error) { s.scrub, err = w.number("bytes", 0, 1<<24); return err }},
	"trim-delay": {"trim-delay DURATION", func(s *Scenario, w *words) (err error) {
		s.trimDelay, err = w.duration("duration", time.Second)
		return err
	}},
	"replace": {"replace DURATION", func(s *Scenario, w *words) (err error) {
		s.replace, err = w.duration("duration", time.Second)
		return err
	}},
}

// ScenarioUsage lists the syntax of a scenario: first the settings, then the verbs, then the
// conditions.
func ScenarioUsage() []string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		all = append(all, settings[name].usage)
	}
	for _, name := range slices.Sorted(maps.Keys(verbs)) {
		all = append(all, "TIME "+verbs[name].usage)
	}
	for _, name := range slices.Sorted(maps.Keys(conditions)) {
		all = append(all, "TIME expect "+conditions[name].usage)
	}
	return all
}

// set parses a line without a time.
func (s *Scenario) set(w *words) error {
	name := w.next()
	setting, ok := settings[name]
	if !ok {
		return fmt.Errorf(
			"unknown setting %q (closest match: %s); an event line must start with a time, such as 2s or 500ms",
			name, catalog.Nearest(name, slices.Sorted(maps.Keys(settings))))
	}
	if len(s.lines) > 0 {
		return fmt.Errorf("setting %q must come before the first event", name)
	}
	if len(s.topics) > 0 && name == "brokers" {
		return fmt.Errorf("setting %q must come before the first topic", name)
	}
	return w.finish(setting.usage, setting.set(s, w))
}

// topic parses a topic line.
func (s *Scenario) topic(w *words) (err error) {
	t := layout{name: w.next(), partitions: 1, replicas: s.usualReplicas()}
	if len(s.topics) == maxTopics {
		return fmt.Errorf("too many topics: the limit is %d", maxTopics)
	}
	if slices.ContainsFunc(s.topics, func(other layout) bool { return other.name == t.name }) {
		return fmt.Errorf("topic %q already exists", t.name)
	}
	if !plain(t.name) {
		return fmt.Errorf(
			"invalid topic name %q: must start with a letter and contain only lower-case letters, digits and hyphens",
			t.name)
	}
	if w.word("partitions") {
		if t.partitions, err = w.number("partition count", 1, maxTopicPartitions); err != nil {
			return err
		}
	}
	if w.word("replicas") {
		if t.replicas, err = w.number("replication factor", 1, min(5, s.brokers)); err != nil {
			return err
		}
		if t.replicas%2 == 0 {
			return fmt.Errorf("invalid replication factor %d: must be 1, 3 or 5", t.replicas)
		}
	}
	t.compacted = w.word("compacted")
	s.topics = append(s.topics, t)
	return nil
}

// usualReplicas returns the default replication factor. The catalog's is at least as high.
func (s *Scenario) usualReplicas() int { return maxReplicas(min(3, s.brokers)) }
