package simulation

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// setting defines the syntax of a line without a time.
type setting struct {
	usage, meaning string
	set            func(*Scenario, *words) error
}

// settings lists the lines that describe the cluster.
var settings = map[string]setting{
	"seed":    {"seed NUMBER", "the seed of delays and of the order of events; default 1", (*Scenario).setSeed},
	"brokers": {"brokers NUMBER", "the initial brokers, named a, b, c and so on; default 1", (*Scenario).setBrokers},
	"topic": {"topic NAME [partitions NUMBER] [replicas NUMBER] [compacted|tiered]",
		"create a topic; default 1 partition, with 3 replicas if there are 3 brokers", (*Scenario).topic},
	"disk": {"disk (memory|real)", "store logs in an in-memory model (the default) or in real files", (*Scenario).setDisk},
	"segment": {"segment BYTES", "the size of a log segment", func(s *Scenario, w *words) (err error) {
		s.segment, err = w.number("bytes", 1<<10, 1<<24)
		return err
	}},
	"checkpoint": {"checkpoint BYTES", "the bytes between two checkpoints", func(s *Scenario, w *words) (err error) {
		s.checkpoint, err = w.number("bytes", 1<<10, 1<<24)
		return err
	}},
	"scrub": {"scrub BYTES", "the bytes of old segments that a broker verifies per second",
		func(s *Scenario, w *words) (err error) {
			s.scrub, err = w.number("bytes", 0, 1<<24)
			return err
		}},
	"trim-delay": {"trim-delay DURATION", "how long a leader keeps compacted entries for a lagging follower",
		func(s *Scenario, w *words) (err error) {
			s.trimDelay, err = w.duration("duration", time.Second)
			return err
		}},
	"replace": {"replace DURATION", "how long a broker may be down before its replicas are replaced",
		func(s *Scenario, w *words) (err error) {
			s.replace, err = w.duration("duration", time.Second)
			return err
		}},
}

// set parses a line without a time.
func (s *Scenario) set(w *words) error {
	text, typed := strings.Join(w.rest, " "), w.keyword()
	name := canonical(typed, settingSynonyms)
	found, scripted := settings[name]
	seeded, random := randomSettings[name]
	_, isVerb := verbs[canonical(name, verbSynonyms)]
	switch {
	case !scripted && !random && (isVerb || processActions[name] != ""):
		return fmt.Errorf("missing time: an action must start with a time, as in %q", "2s "+text)
	case name == "partitions" || name == "replicas":
		return fmt.Errorf("%q belongs on the line of a topic (usage: %s)", name, "topic NAME "+name+" NUMBER")
	case !scripted && !random:
		return fmt.Errorf("%w; an event line must start with a time, such as 2s or 500ms",
			unknownWord("setting", name, settings))
	case random && s.hosted:
		return fmt.Errorf("setting %q needs the built-in clients, which run only with `troupe-sim --scenario`", name)
	case random && s.random == nil && name != "random":
		return fmt.Errorf("setting %q needs the setting \"random DURATION\"", name)
	case random:
		found = seeded
	case s.random != nil && name != "seed" && name != "brokers" && name != "disk":
		return fmt.Errorf("setting %q cannot be used with \"random\": the seed chooses it", name)
	}
	if name != "seed" {
		s.settingLines = append(s.settingLines, text)
	}
	return w.finish(found.usage, found.set(s, w))
}

func (s *Scenario) setSeed(w *words) (err error) {
	text := w.next()
	if s.Seed, err = strconv.ParseUint(strings.TrimPrefix(text, "+"), 10, 64); err != nil {
		return fmt.Errorf("invalid value %q for seed: must be a number from 0 to %d", text, uint64(math.MaxUint64))
	}
	return nil
}

func (s *Scenario) setBrokers(w *words) (err error) {
	limit := maxBrokers
	if s.random != nil {
		limit = MaxNodes
	}
	if s.brokers, err = w.number("broker count", 1, limit); err != nil {
		s.brokers = maxBrokers // so that the error causes no others
	}
	s.machines = s.brokers
	return err
}

func (s *Scenario) setDisk(w *words) error {
	if s.realDisk = w.word("real"); !s.realDisk && !w.word("memory", "twin") {
		return errors.New(`expected "memory" or "real"`)
	}
	return nil
}

// topic parses a topic line. It declares the topic even if the line is invalid, so that the error
// causes no others.
func (s *Scenario) topic(w *words) error {
	t := layout{name: w.next(), partitions: 1, replicas: s.usualReplicas()}
	if slices.ContainsFunc(s.topics, func(other layout) bool { return other.name == t.name }) {
		return fmt.Errorf("topic %q already exists", t.name)
	}
	err := s.topicOptions(w, &t)
	if err != nil || len(w.rest) > 0 {
		t.partitions, t.compacted = maxTopicPartitions, true
	}
	if s.topics = append(s.topics, t); len(s.topics) > maxTopics {
		return fmt.Errorf("too many topics: the limit is %d", maxTopics)
	}
	if invalid := (catalog.CreateTopic{Name: id.Topic(t.name), Partitions: 1}).Validate(); invalid != nil {
		return fmt.Errorf("invalid topic name: %s", partitions.Reason(invalid, catalog.ErrInvalidName))
	}
	return err
}

// topicOptions parses the words after a topic's name, in any order.
func (s *Scenario) topicOptions(w *words, t *layout) (err error) {
	for err == nil {
		switch {
		case w.word("partitions", "partition"):
			t.partitions, err = w.number("partition count", 1, maxTopicPartitions)
		case w.word("replicas", "replica", "replication-factor"):
			t.replicas, err = w.number("replication factor", 1, 5)
			if err == nil && t.replicas%2 == 0 {
				err = fmt.Errorf("invalid replication factor %d: must be 1, 3 or 5", t.replicas)
			} else if err == nil && t.replicas > s.brokers {
				err = fmt.Errorf("replication factor %d needs at least %d brokers, but the setting \"brokers\" is %d",
					t.replicas, t.replicas, s.brokers)
			}
		case w.word("compacted", "compact"):
			t.compacted = true
		case w.word("tiered"):
			t.tiered = true
		default:
			return s.checkTiered(t)
		}
	}
	return err
}

// usualReplicas returns the default replication factor. The catalog's is at least as high.
func (s *Scenario) usualReplicas() int { return maxReplicas(min(3, s.brokers)) }
