package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/spelling"
)

// words holds the unparsed words of a scenario line. Keywords and broker names match in any case.
type words struct {
	scenario *Scenario
	outline  *outline // what earlier lines have done; nil for a setting
	rest     []string
	// The following describe what has been parsed.
	targets []string      // the brokers, as keys of the outline
	lasts   time.Duration // the duration of a fault; 0: until a later line ends it
	role    role
}

var (
	// decoration removes quotation marks, and invisible characters that come with pasted text.
	decoration = strings.NewReplacer("\ufeff", "", "\u200b", "", `"`, "", "'", "", "“", "", "”", "", "‘", "", "’", "")
	// spacedComma matches a comma between words that are separated by single spaces.
	spacedComma = regexp.MustCompile(` ?, ?`)
)

// splitWords splits a line at white space. A list such as "a, b" is one word.
func splitWords(text string) []string {
	text = strings.Join(strings.Fields(decoration.Replace(text)), " ")
	return strings.Fields(spacedComma.ReplaceAllString(text, ","))
}

// next consumes a word, or returns "" at the end of the line.
func (w *words) next() string {
	if len(w.rest) == 0 {
		return ""
	}
	first := w.rest[0]
	w.rest = w.rest[1:]
	return first
}

// keyword consumes a word and returns it in lower case.
func (w *words) keyword() string { return strings.ToLower(w.next()) }

// peek returns the next word in lower case, without consuming it.
func (w *words) peek() string { return (&words{rest: w.rest}).keyword() }

// word consumes the next word if it is one of wanted, and reports whether it did.
func (w *words) word(wanted ...string) bool {
	found := slices.Contains(wanted, w.peek())
	if found {
		w.next()
	}
	return found
}

// finish returns an error if words are left over, and adds the line's usage to any error.
func (w *words) finish(usage string, err error) error {
	if err == nil && len(w.rest) > 0 {
		err = fmt.Errorf("unexpected %q", strings.Join(w.rest, " "))
	}
	if err != nil && !errors.As(err, new(spelling.Error)) {
		return fmt.Errorf("%w (usage: %s)", err, usage)
	}
	return err
}

func (w *words) number(what string, low, high int) (int, error) {
	text := w.next()
	n, err := strconv.Atoi(text)
	if err != nil || n < low || n > high {
		return 0, fmt.Errorf("invalid value %q for %s: must be a number from %d to %d", text, what, low, high)
	}
	return n, nil
}

// units maps the spellings of a unit of time to Go's.
var units = map[string]string{
	"ms": "ms", "msec": "ms", "millisecond": "ms", "milliseconds": "ms",
	"s": "s", "sec": "s", "secs": "s", "second": "s", "seconds": "s",
	"m": "m", "min": "m", "mins": "m", "minute": "m", "minutes": "m",
	"h": "h", "hour": "h", "hours": "h",
}

// duration parses a duration such as 1m30s, 500 ms or 2 seconds.
func (w *words) duration(what string, low time.Duration) (time.Duration, error) {
	text := w.next()
	spelled := strings.ToLower(text)
	amount := strings.TrimRightFunc(spelled, unicode.IsLetter)
	unit := spelled[len(amount):]
	if unit == "" && units[w.peek()] != "" {
		unit = w.keyword()
		text += " " + unit
	}
	d, err := time.ParseDuration(amount + canonical(unit, units))
	if err != nil || d < low || d > maxTime {
		return 0, fmt.Errorf("invalid value %q for %s: must be from %v to %v, with a unit, such as 2s or 500ms",
			text, what, low, maxTime)
	}
	return d, nil
}

// lasting parses the optional "for DURATION" of a fault.
func (w *words) lasting() (err error) {
	if w.word("for") {
		w.lasts, err = w.duration("duration", time.Millisecond)
	}
	return err
}

// plain reports whether a word is a valid broker alias.
func plain(name string) bool {
	return name != "" && len(name) <= 64 && name[0] >= 'a' && name[0] <= 'z' &&
		!strings.ContainsFunc(name, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-' })
}

// partition selects one or all partitions of a topic, written as orders/0 or orders.
type partition struct {
	topic  string
	number int // -1: all
}

func (w *words) partition() (partition, error) {
	name, number, one := strings.Cut(w.next(), "/")
	i := slices.IndexFunc(w.scenario.topics, func(t layout) bool { return t.name == name })
	if i < 0 {
		return partition{}, w.scenario.unknownTopic(name)
	}
	if !one {
		return partition{name, -1}, nil
	}
	n, err := strconv.Atoi(number)
	if count := w.scenario.topics[i].partitions; err != nil || n < 0 || n >= count {
		return partition{}, fmt.Errorf("topic %s has no partition %q: it has %d, numbered from 0", name, number, count)
	}
	return partition{name, n}, nil
}

// unknownTopic returns the error for a topic that no setting declares.
func (s *Scenario) unknownTopic(name string) error {
	if name == "" {
		return errors.New("missing TOPIC")
	}
	var names []string
	for _, t := range s.topics {
		names = append(names, t.name)
	}
	if near := spelling.Closest(name, names); near != "" {
		return spelling.Suggest(fmt.Errorf("unknown topic %q", name), near, "")
	}
	return fmt.Errorf("unknown topic %q: declare it with the setting %q", name, "topic "+name)
}

// overlaps reports whether two selections have a partition in common.
func (p partition) overlaps(other partition) bool {
	return p.topic == other.topic && (p.number < 0 || other.number < 0 || p.number == other.number)
}

// one parses a single partition. Without a number it is the topic's first.
func (w *words) one() (partition, error) {
	p, err := w.partition()
	p.number = max(p.number, 0)
	return p, err
}

// in lists the selected partitions.
func (p partition) in(s *script) []id.Partition {
	t := s.topics[p.topic]
	if p.number >= 0 {
		return []id.Partition{{Topic: t.ID, Number: int32(p.number)}}
	}
	var all []id.Partition
	for n := range t.Partitions {
		all = append(all, id.Partition{Topic: t.ID, Number: n})
	}
	return all
}

// brokerSelector resolves to brokers when a line's time has come.
type brokerSelector func(*script) ([]*Broker, error)

// brokerRoles are the words that select brokers without naming them.
var brokerRoles = []string{"leader", "follower", "catalog-leader", "all", "rest"}

// brokerNumber returns the number of the broker with a name such as b or broker-b, or -1.
func brokerNumber(name string) int {
	if name = strings.TrimPrefix(name, "broker-"); len(name) != 1 {
		return -1
	}
	return strings.Index(letters, name)
}

// broker parses a broker: a letter, the leader or a follower of the first topic's first partition,
// the catalog's leader, or an alias.
func (w *words) broker() (brokerSelector, error) { return w.brokerNamed(w.keyword()) }

func (w *words) brokerNamed(name string) (brokerSelector, error) {
	if key, ok := w.outline.aliases[name]; ok {
		w.targets = append(w.targets, key)
		return func(s *script) ([]*Broker, error) {
			if s.names[name] == nil { // a hosted run skips steps that fail
				return nil, fmt.Errorf("no broker was named %s", name)
			}
			return []*Broker{s.names[name]}, nil
		}, nil
	}
	if number := brokerNumber(name); number >= 0 && number < w.scenario.machines {
		w.targets = append(w.targets, brokerKey(number))
		return func(s *script) ([]*Broker, error) { return s.world.cluster.brokers[number : number+1], nil }, nil
	}
	switch name {
	case "leader", "follower":
		if len(w.scenario.topics) == 0 {
			return nil, fmt.Errorf("cannot use %s: the scenario has no topic", name)
		}
		w.targets = append(w.targets, unknownBroker)
		return func(s *script) ([]*Broker, error) { return s.role(name == "leader") }, nil
	case "catalog-leader":
		w.targets = append(w.targets, unknownBroker)
		return func(s *script) ([]*Broker, error) { return s.leader(catalog.Partition()) }, nil
	}
	rest := fmt.Sprintf(": must be %s, leader, follower, catalog-leader or a name defined earlier with `name`",
		strings.Join(strings.Split(letters[:w.scenario.machines], ""), ", "))
	near := spelling.Closest(name, slices.Concat(brokerRoles[:3], slices.Sorted(maps.Keys(w.outline.aliases))))
	if near == "" && brokerNumber(name) >= 0 {
		rest = fmt.Sprintf(" (the setting \"brokers\" is %d)%s", w.scenario.brokers, rest)
	}
	return nil, spelling.Suggest(fmt.Errorf("unknown broker %q", name), near, rest)
}

const letters = "abcdefg"

// brokerList parses a comma-separated list of brokers, or "all".
func (w *words) brokerList() (brokerSelector, error) {
	if w.word("all") {
		w.targets = append(w.targets, everyBroker)
		return func(s *script) ([]*Broker, error) { return s.world.cluster.present(), nil }, nil
	}
	var each []brokerSelector
	for name := range strings.SplitSeq(w.keyword(), ",") {
		one, err := w.brokerNamed(name)
		if err != nil {
			return nil, err
		}
		each = append(each, one)
	}
	if brokerNumber(w.peek()) >= 0 {
		return nil, fmt.Errorf("unexpected %q: separate brokers with commas", w.next())
	}
	return func(s *script) ([]*Broker, error) {
		var all []*Broker
		for _, one := range each {
			found, err := one(s)
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
		return all, nil
	}, nil
}

// role returns the leader of the first topic's first partition, or its first running follower.
func (p *script) role(leads bool) ([]*Broker, error) {
	at := partition{p.Scenario.topics[0].name, 0}.in(p)[0]
	leader, err := p.leader(at)
	if err != nil || leads {
		return leader, err
	}
	a, _ := leader[0].node.Router().Catalog().Assignment(at)
	for _, b := range p.world.cluster.brokers {
		// The log of a replica that has moved away is still recorded.
		assigned := slices.ContainsFunc(a.All(), func(r partitions.Placed) bool { return r.Node == b.identity })
		if b != leader[0] && !b.instance.Over() && assigned && b.logs.of(at) != nil {
			return []*Broker{b}, nil
		}
	}
	return nil, fmt.Errorf("%s/0 has no follower", p.Scenario.topics[0].name)
}

func (p *script) leader(at id.Partition) ([]*Broker, error) {
	leader, _ := p.world.cluster.leads(at)
	if leader == nil {
		return nil, fmt.Errorf("%s has no leader at this time: wait for one with `expect leader`", p.called(at))
	}
	return []*Broker{leader}, nil
}

// called returns a partition's name as a scenario writes it.
func (p *script) called(at id.Partition) string { return p.world.operator.catalog().Name(at) }

// of returns the newest log of a partition.
func (d *logRecorder) of(p id.Partition) *recordedLog {
	var newest *recordedLog
	for _, l := range d.logs { // any order: the highest id
		if l.partition == p && (newest == nil || l.replica > newest.replica) {
			newest = l
		}
	}
	return newest
}

// These synonyms are accepted in place of the words that they map to.
var (
	settingSynonyms   = map[string]string{"nodes": "brokers", "broker": "brokers"}
	conditionSynonyms = map[string]string{"write": "writes", "no-writes": "no-write"}
	verbSynonyms      = map[string]string{
		"crash": "kill", "shutdown": "stop", "power-off": "unplug", "poweroff": "unplug", "suspend": "pause",
		"freeze": "pause", "unpause": "resume", "unfreeze": "resume", "reassign": "assign", "assert": "expect",
	}
)

// relatedVerbs maps words that are not accepted to the action that the author probably means.
var relatedVerbs = map[string]string{
	"cut": "partition", "split": "partition", "block": "partition", "disconnect": "isolate", "reconnect": "heal",
	"connect": "heal", "send": "produce", "write": "produce", "publish": "produce", "read": "consume",
	"fetch": "consume", "subscribe": "consume", "add": "join", "remove": "decommission", "move": "assign",
	"delete": "trim", "truncate": "trim", "skew": "clock", "reboot": "restart", "bounce": "restart", "fail": "kill",
	"terminate": "kill", "stall": "pause", "check": "expect", "verify": "expect", "wait": "expect", "sleep": "expect",
}

// canonical returns the word that a synonym stands for, or else the word itself.
func canonical(word string, synonyms map[string]string) string { return cmp.Or(synonyms[word], word) }

// unknownWord returns the error for a word that is not a key of table. It suggests a key with a
// related meaning or a similar spelling, or else lists the keys.
func unknownWord[V any](what, word string, table map[string]V, related ...map[string]string) error {
	names := slices.Sorted(maps.Keys(table))
	meanings := map[string]string{}
	for _, more := range related {
		maps.Copy(meanings, more)
	}
	near := canonical(spelling.Closest(word, slices.Concat(names, slices.Sorted(maps.Keys(meanings)))), meanings)
	if near == "" {
		return fmt.Errorf("unknown %s %q: must be one of %s", what, word, strings.Join(names, ", "))
	}
	return spelling.Suggest(fmt.Errorf("unknown %s %q", what, word), near, "")
}
