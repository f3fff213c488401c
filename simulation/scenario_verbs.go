package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// verb defines the syntax of an event line after its time.
type verb struct {
	usage string
	read  func(*words) (action, error)
}

// verbs lists the events of a scenario.
var verbs = map[string]verb{
	"name":    {"name ALIAS BROKER", (*words).naming},
	"produce": {"produce TOPIC[/PARTITION] every DURATION [for DURATION] [through BROKER]", (*words).producing},
	"consume": {"consume TOPIC", (*words).consuming},
	"trim":    {"trim TOPIC[/PARTITION]", (*words).trimming},
	"restore": {"restore TOPIC", (*words).restoring},
	"policy":  {"policy TOPIC (compact|delete)", (*words).switching},

	"kill":   {"kill (BROKER[,BROKER]|all)", each(func(p *script, b *Broker) error { return b.kill(false) })},
	"unplug": {"unplug (BROKER[,BROKER]|all)", each(func(p *script, b *Broker) error { return b.kill(true) })},
	"stop":   {"stop (BROKER[,BROKER]|all)", each((*script).stop)},
	"start":  {"start (BROKER[,BROKER]|all)", each((*script).start)},
	"wipe":   {"wipe BROKER[,BROKER]", each((*script).wipe)},
	"pause":  {"pause (BROKER[,BROKER]|all)", each((*script).pause)},
	"resume": {"resume (BROKER[,BROKER]|all)", each((*script).resume)},

	"join":         {"join BROKER[,BROKER]", (*words).joining},
	"drain":        {"drain BROKER[,BROKER] [undo]", (*words).draining},
	"decommission": {"decommission BROKER[,BROKER]", each((*script).decommission)},
	"assign":       {"assign TOPIC[/PARTITION] BROKER[,BROKER]", (*words).assigning},
	"recover":      {"recover TOPIC[/PARTITION] from BROKER", (*words).recovering},

	"clock": {"clock BROKER (ahead|behind) DURATION", (*words).settingClock},

	"partition": {"partition (BROKER[,BROKER]|rest) (from|to) (BROKER[,BROKER]|rest)", (*words).partitioning},
	"heal":      {"heal", func(*words) (action, error) { return (*script).heal, nil }},
	"fill":      {"fill (BROKER[,BROKER]|all) [partly]", (*words).filling},
	"free":      {"free (BROKER[,BROKER]|all)", each((*script).free)},
	"corrupt":   {"corrupt BROKER TOPIC[/PARTITION] (flip|zero|cut) [compacted|manifest]", (*words).corrupting},
	"expect":    {"expect CONDITION [(within|for) DURATION]", (*words).expecting},

	"drop-journal": {"drop-journal BROKER", (*words).droppingJournal},
}

// action parses the rest of a line after its time.
func (w *words) action() (action, error) {
	name := w.next()
	v, ok := verbs[name]
	if !ok {
		return nil, fmt.Errorf("unknown action %q (closest match: %s)",
			name, catalog.Nearest(name, slices.Sorted(maps.Keys(verbs))))
	}
	act, err := v.read(w)
	return act, w.finish(v.usage, err)
}

// each returns a parser for a list of brokers, whose action applies do to each in turn.
func each(do func(*script, *Broker) error) func(*words) (action, error) {
	return func(w *words) (action, error) {
		selector, err := w.brokerList()
		return func(p *script) error {
			all, err := selector(p)
			for _, b := range all {
				err = errors.Join(err, do(p, b))
			}
			return err
		}, err
	}
}

func (w *words) naming() (action, error) {
	name := w.next()
	if !plain(name) || len(name) == 1 || name == "leader" || name == "follower" || name == "catalog-leader" || name == "all" || name == "rest" {
		return nil, fmt.Errorf(
			"invalid broker name %q: must be two or more lower-case letters or digits, and must not be leader, follower, "+
				"catalog-leader, all or rest",
			name)
	}
	selector, err := w.broker()
	w.names[name] = true
	return func(p *script) error {
		found, err := selector(p)
		if err == nil {
			p.names[name] = found[0]
			p.world.trace.event("scenario", "name", "%s is %s", name, found[0].name)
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
		p.world.plan.count(FaultClockJump)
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
	if err == nil && these == nil && those == nil {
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
		return p.part(one, other, bothWays)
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

func (p *script) part(one, other []*Broker, bothWays bool) error {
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
	kind := FaultCutOneWay
	if bothWays {
		kind = FaultCutHalves
	}
	p.world.plan.count(kind)
	p.world.trace.event("network", "partition", "%v", pairs)
	p.world.cluster.network.block(pairs)
	return nil
}

func (p *script) heal() error {
	p.world.cluster.network.heal()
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
	how, ok := map[string]Fault{"flip": FaultBitFlip, "zero": FaultZeroPage, "cut": FaultCutFile}[w.next()]
	if !ok {
		err = errors.New("expected \"flip\", \"zero\" or \"cut\"")
	}
	file := "0"
	if w.word("compacted") {
		file = compaction.SegmentPrefix
	} else if w.word(manifestFile) {
		file = manifestFile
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
	if !b.instance.over {
		return fmt.Errorf("%s is running: kill, unplug or stop it first", b.name)
	}
	if p.world.realFiles {
		b.cutPower() // real files are accessible only after a power loss
	}
	for _, v := range b.victims() {
		if v.partition != at || !strings.HasPrefix(v.name, prefix) {
			continue
		}
		if !p.world.damageMap.permits(v.partition, v.owner) {
			return fmt.Errorf(
				"cannot corrupt the replica on %s: a quorum of replicas would be damaged, or the voters are changing",
				b.name)
		}
		hit := func(path string) (Fault, int, int) {
			f := b.volume.files[path]
			f.sync()
			low, high := f.damage(how, len(f.synced)/2, 0)
			return how, low, high
		}
		noted := func(what Fault, _ string) bool { p.world.plan.count(what); return true }
		if !b.corrupt(v, hit, noted) {
			return fmt.Errorf(
				"on %s, %s is too short to corrupt, because the damage would look like a torn write: produce more "+
					"records first",
				b.name, v.name)
		}
		return nil
	}
	return fmt.Errorf("%s has no file of the requested kind for %v", b.name, at)
}

func (p *script) wait(timeout time.Duration, until func() bool) bool {
	w := p.world
	w.scheduler.Run(w.scheduler.Now()+timeout, func() bool { return w.over() || until() })
	return until()
}
