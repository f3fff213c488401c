package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/internal/network"
	"troupe/simulation/internal/spelling"
)

// verb defines the syntax of an event line after its time.
type verb struct {
	usage, meaning string
	read           func(*words) (action, error)
	role           role
	change         transition
}

const (
	someBrokers = " (BROKER[,BROKER]|all)"
	forAWhile   = " [for DURATION]"
)

// verbs lists the events of a scenario.
var verbs = map[string]verb{
	"name": {usage: "name ALIAS BROKER", read: (*words).naming,
		meaning: "give a name to a broker, such as the current leader"},
	"produce": {usage: "produce TOPIC[/PARTITION] every DURATION [for DURATION] [through BROKER]", read: (*words).producing,
		meaning: "start an idempotent producer that sends batches periodically"},
	"consume": {usage: "consume TOPIC[/PARTITION]", read: (*words).consuming,
		meaning: "start a consumer that reads from the beginning"},
	"trim": {usage: "trim TOPIC[/PARTITION]", read: (*words).trimming,
		meaning: "delete all current records"},
	"restore": {usage: "restore TOPIC", read: (*words).restoring,
		meaning: "start a consumer that repeatedly reads a compacted topic into a table"},
	"policy": {usage: "policy TOPIC (compact|delete)", read: (*words).switching,
		meaning: "turn the compaction of a compacted topic on or off"},

	"kill": {"kill" + someBrokers + forAWhile, "kill the process; the page cache survives (also: crash)",
		lasting(func(_ *script, b *Broker) error { return b.kill(false) }, (*script).start),
		roleFault, transition{statesAlive, stateDown}},
	"unplug": {"unplug" + someBrokers + forAWhile, "cut the power; unsynced data may be lost",
		lasting(func(_ *script, b *Broker) error { return b.kill(true) }, (*script).start),
		roleFault, transition{statesAlive, stateDown}},
	"stop": {"stop" + someBrokers + forAWhile, "shut down gracefully",
		lasting((*script).stop, (*script).start), roleFault, transition{stateRunning, stateDown}},
	"start": {"start" + someBrokers, "start a broker that is down",
		each((*script).start), roleRecovery, transition{stateDown, stateRunning}},
	"restart": {"restart" + someBrokers, "stop gracefully unless the broker is down, then start",
		each((*script).restart), roleFault, transition{stateRunning | stateDown, stateRunning}},
	"wipe": {"wipe BROKER[,BROKER]", "cut the power and erase the disk; start brings up a new broker",
		each((*script).wipe), roleFault, transition{statesAny, stateDown | stateAbsent}},
	"pause": {"pause" + someBrokers + forAWhile, "freeze the process",
		lasting((*script).pause, (*script).resume), roleFault, transition{stateRunning, statePaused}},
	"resume": {"resume" + someBrokers, "let a paused process continue",
		each((*script).resume), roleRecovery, transition{statePaused, stateRunning}},
	"slow": {usage: "slow" + someBrokers + " (disk|link|process) DURATION" + forAWhile,
		read: (*words).slowing, role: roleFault,
		meaning: "delay each disk operation or frame, or keep stalling the process; 0s ends it"},

	"demote": {"demote BROKER[,BROKER]", "let a broker lead only what no other can",
		each((*script).demote), roleFault, transition{from: statesPresent}},
	"promote": {"promote BROKER[,BROKER]", "end a demotion",
		each((*script).promote), roleRecovery, transition{from: statesPresent}},
	"join": {"join BROKER[,BROKER]", "add a broker; a new one takes the next unused letter",
		(*words).joining, roleOther, transition{stateAbsent, stateRunning}},
	"drain": {"drain BROKER[,BROKER] [undo]", "move all replicas off a broker, or allow replicas again",
		(*words).draining, roleFault, transition{from: statesPresent}},
	"decommission": {"decommission BROKER[,BROKER]", "drain a broker and remove it from the cluster",
		each((*script).decommission), roleFault, transition{from: statesPresent}},
	"assign": {usage: "assign TOPIC[/PARTITION] BROKER[,BROKER]", read: (*words).assigning,
		meaning: "move a partition's replicas; the first is the preferred leader"},
	"recover": {usage: "recover TOPIC[/PARTITION] from BROKER [lossy]", read: (*words).recovering,
		meaning: "recover a partition that has lost its majority from one replica"},

	"clock": {usage: "clock BROKER (ahead|behind) DURATION", read: (*words).settingClock, role: roleFault,
		meaning: "set the offset of a broker's clock; 0s corrects it"},

	"partition": {usage: "partition (BROKER[,BROKER]|rest) (from|to) (BROKER[,BROKER]|rest)" + forAWhile,
		read: (*words).partitioning, role: roleFault,
		meaning: "cut the network between brokers; \"to\" cuts only that direction"},
	"isolate": {usage: "isolate BROKER[,BROKER]" + forAWhile, read: (*words).isolating, role: roleFault,
		meaning: "the same as partition BROKER from rest"},
	"heal": {usage: "heal", read: func(*words) (action, error) { return (*script).heal, nil }, role: roleRecovery,
		meaning: "end all network partitions"},
	"fill": {usage: "fill" + someBrokers + " [partly]" + forAWhile, read: (*words).filling, role: roleFault,
		meaning: "fill the disk completely, or partly into its reserve"},
	"free": {usage: "free" + someBrokers, read: each((*script).free), role: roleRecovery,
		meaning: "free the space that fill took"},
	"corrupt": {"corrupt BROKER TOPIC[/PARTITION] (flip|zero|cut) [compacted|manifest]",
		"damage the oldest segment, or another file, of a broker that is down",
		(*words).corrupting, roleFault, transition{from: stateDown}},
	"drop-journal": {"drop-journal BROKER", "delete the commit journal of a broker that is down",
		(*words).droppingJournal, roleFault, transition{from: stateDown}},

	"expect": {usage: "expect CONDITION [(within|for) DURATION]", read: (*words).expecting, role: roleCheck,
		meaning: "require a condition now, soon or for a while; later steps wait for it"},
}

// action parses the rest of a line after its time, and applies it to the outline.
func (w *words) action() (l line, err error) {
	l.Action = strings.Join(w.rest, " ")
	name := w.keyword()
	if w.targetsProcess(name) {
		l.Process, err = w.processFault(name)
		l.act, l.role, l.For = l.Process.action, roleFault, w.lasts
		return l, err
	}
	name = canonical(name, verbSynonyms)
	v, ok := verbs[name]
	switch {
	case name == "":
		return l, errors.New("missing action after the time")
	case !ok && settings[canonical(name, settingSynonyms)].set != nil:
		return l, fmt.Errorf("%q is a setting: remove the time", name)
	case !ok && w.scenario.hosted && spelling.Closest(name, slices.Sorted(maps.Keys(processActions))) != "":
		return l, unknownWord("action", name, processActions)
	case !ok:
		return l, unknownWord("action", name, verbs, verbSynonyms, relatedVerbs)
	}
	w.role = v.role
	l.act, err = v.read(w)
	l.role, l.For = w.role, w.lasts
	if err != nil && name == "expect" { // it has the usage of its condition
		return l, err
	}
	if err := w.finish(v.usage, err); err != nil {
		return l, err
	}
	return l, w.change(name, v.change)
}

// change applies an action to the outline of each broker that was parsed.
func (w *words) change(name string, t transition) error {
	if t.from == 0 {
		return nil
	}
	for _, key := range w.targets {
		if err := w.outline.apply(name, key, t); err != nil {
			return err
		}
		if w.lasts > 0 || name == "decommission" {
			w.outline.unsettle(key)
		}
	}
	return nil
}

// each returns a parser for a list of brokers, whose action applies do to each in turn. With "all",
// it skips the brokers that are in the wrong state for it, unless all are.
func each(do func(*script, *Broker) error) func(*words) (action, error) {
	return func(w *words) (action, error) {
		lenient := w.peek() == "all"
		selector, err := w.brokerList()
		return func(p *script) error {
			all, err := selector(p)
			skipped := 0
			for _, b := range all {
				failure := do(p, b)
				if lenient && errors.As(failure, new(*stateError)) && skipped < len(all)-1 {
					skipped++
				} else if err == nil {
					err = failure
				}
			}
			return err
		}, err
	}
}

// lasting is like each for a fault that may have a duration, after which undo is applied to each
// broker that has not restarted meanwhile.
func lasting(do, undo func(*script, *Broker) error) func(*words) (action, error) {
	return func(w *words) (action, error) {
		act, err := each(func(p *script, b *Broker) error {
			if err := do(p, b); err != nil {
				return err
			}
			instance := b.instance
			p.endAfter(w.lasts, p.world.cluster.scope, func() {
				if b.instance == instance {
					_ = undo(p, b) // it fails if another line has ended the fault
				}
			})
			return nil
		})(w)
		if err != nil {
			return nil, err
		}
		return act, w.lasting()
	}
}

// endAfter schedules the end of a fault, unless its duration is 0. The run lasts until then.
func (p *script) endAfter(lasts time.Duration, scope *engine.Life, end func()) {
	if lasts > 0 {
		p.ends = max(p.ends, p.world.scheduler.Now()+lasts)
		p.world.scheduler.At(scope, lasts, end)
	}
}

func (w *words) naming() (action, error) {
	name := w.keyword()
	if !plain(name) || len(name) == 1 || slices.Contains(brokerRoles, name) {
		return nil, fmt.Errorf("invalid broker name %q: must be a letter followed by letters, digits or hyphens, and "+
			"must not be one of %s", name, strings.Join(brokerRoles, ", "))
	}
	selector, err := w.broker()
	w.outline.name(name, append(w.targets, unknownBroker)[0])
	return func(p *script) error {
		found, err := selector(p)
		if err == nil {
			p.names[name] = found[0]
			p.world.trace.Event("scenario", "name", "%s is %s", name, found[0].name)
		}
		return err
	}, err
}

// settingClock parses a line that sets a broker's clock offset. An offset of 0s corrects the clock.
func (w *words) settingClock() (action, error) {
	selector, err := w.broker()
	if err != nil {
		return nil, err
	}
	sign := time.Duration(1)
	if w.word("behind") {
		sign = -1
	} else if !w.word("ahead") {
		return nil, errors.New("expected \"ahead\" or \"behind\"")
	}
	by, err := w.duration("clock offset", 0)
	return func(p *script) error {
		found, err := selector(p)
		if err != nil {
			return err
		}
		p.world.plan.Count(fault.ClockJump)
		found[0].setClock(sign * by)
		return nil
	}, err
}

// partitioning parses a network partition: in both directions, or only from the first side to the
// second.
func (w *words) partitioning() (action, error) {
	these, err := w.side()
	if err != nil {
		return nil, err
	}
	bothWays := w.word("from")
	if !bothWays && !w.word("to") {
		return nil, errors.New("expected \"from\" or \"to\"")
	}
	those, err := w.side()
	if err != nil {
		return nil, err
	}
	return w.cutting(these, those, bothWays)
}

// isolating parses a network partition between some brokers and all others.
func (w *words) isolating() (action, error) {
	these, err := w.brokerList()
	if err != nil {
		return nil, err
	}
	return w.cutting(these, nil, true)
}

// cutting parses the rest of a network partition between two sides.
func (w *words) cutting(these, those brokerSelector, bothWays bool) (action, error) {
	err := w.lasting()
	if these == nil && those == nil {
		err = errors.New("only one side of the network partition can be \"rest\"")
	}
	return func(p *script) error {
		one, err := p.side(these)
		if err != nil {
			return err
		}
		other, err := p.side(those)
		switch {
		case err != nil:
			return err
		case these == nil:
			one = p.rest(other)
		case those == nil:
			other = p.rest(one)
		}
		return p.part(one, other, bothWays, w.lasts)
	}, err
}

// side parses one side of a network partition. It returns nil for "rest", the brokers that are not
// on the other side.
func (w *words) side() (brokerSelector, error) {
	if w.word("rest") {
		return nil, nil
	}
	return w.brokerList()
}

func (p *script) side(selector brokerSelector) ([]*Broker, error) {
	if selector == nil {
		return nil, nil
	}
	return selector(p)
}

func (p *script) rest(of []*Broker) []*Broker {
	return slices.DeleteFunc(slices.Clone(p.world.cluster.brokers), func(b *Broker) bool { return slices.Contains(of, b) })
}

func (p *script) part(one, other []*Broker, bothWays bool, lasts time.Duration) error {
	var pairs [][2]int
	for _, a := range one {
		for _, b := range other {
			if a == b {
				return fmt.Errorf("%s cannot be on both sides of the network partition", a.name)
			}
			pairs = append(pairs, [2]int{a.number, b.number})
			if bothWays {
				pairs = append(pairs, [2]int{b.number, a.number})
			}
		}
	}
	kind := fault.CutOneWay
	if bothWays {
		kind = fault.CutHalves
	}
	p.world.plan.Count(kind)
	p.world.trace.Event("network", "partition", "%v", network.Pairs(pairs))
	n := p.world.cluster.network
	n.Block(pairs)
	p.endAfter(lasts, n.Faults(), func() {
		p.world.trace.Event("network", "healed", "%v", network.Pairs(pairs))
		n.Unblock(pairs)
	})
	return nil
}

func (p *script) heal() error {
	p.world.cluster.network.Heal()
	return nil
}

// corrupting damages the middle of a partition's oldest segment, oldest compacted segment or
// manifest, on the disk of a broker that is down.
func (w *words) corrupting() (action, error) {
	selector, err := w.broker()
	if err != nil {
		return nil, err
	}
	at, err := w.one()
	if err != nil {
		return nil, err
	}
	how, ok := map[string]Fault{"flip": fault.BitFlip, "zero": fault.ZeroPage, "cut": fault.CutFile}[w.keyword()]
	if !ok {
		err = errors.New("expected \"flip\", \"zero\" or \"cut\"")
	}
	file := "0"
	if w.word("compacted") {
		file = compaction.SegmentPrefix
	} else if w.word(disk.ManifestFile) {
		file = disk.ManifestFile
	}
	return func(p *script) error {
		found, err := selector(p)
		if err != nil {
			return err
		}
		return p.corrupt(found[0], at.in(p)[0], file, how)
	}, err
}

// corrupt damages the first file whose name has the given prefix.
func (p *script) corrupt(b *Broker, at id.Partition, prefix string, how Fault) error {
	if !b.instance.Over() {
		return fmt.Errorf("%s is running: kill, unplug or stop it first", b.name)
	}
	if p.world.realFiles {
		b.cutPower() // real files are accessible only after a power loss
	}
	for _, v := range b.victims() {
		if v.Partition != at || !strings.HasPrefix(v.Name, prefix) {
			continue
		}
		if !p.world.damageMap.permits(v.Partition, v.Owner) {
			return fmt.Errorf(
				"cannot corrupt the replica on %s: a quorum of replicas would be damaged, or the voters are changing",
				b.name)
		}
		hit := func(path string) (Fault, int, int) {
			panicOnError(b.drive.Volume().Sync(path))
			low, high := b.drive.DamageAt(path, how, int(b.drive.Volume().Size(path)/2), 0)
			return how, low, high
		}
		noted := func(what Fault, _ string) bool { p.world.plan.Count(what); return true }
		if !b.corrupt(v, hit, noted) {
			return fmt.Errorf(
				"on %s, %s is too short to corrupt, because the damage would look like a torn write: produce more "+
					"records first",
				b.name, v.Name)
		}
		return nil
	}
	return fmt.Errorf("%s has no file of the requested kind for %s", b.name, p.called(at))
}

func (p *script) wait(timeout time.Duration, until func() bool) bool {
	w := p.world
	w.scheduler.Run(w.scheduler.Now()+timeout, func() bool { return w.over() || until() })
	return until()
}
