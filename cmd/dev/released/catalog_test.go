package released

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// Until the feature level rises, the current code and the first release must build byte-identical
// catalogs from the same log, whatever was proposed. A command that only one of them supports is
// rejected by both.
func TestSameCatalogFromOneLog(t *testing.T) {
	fold := buildFold(t)
	for seed := range uint64(5) {
		log := newLog(seed)
		var want []string
		var in bytes.Buffer
		for range 600 {
			batch := log.next()
			_ = binary.Write(&in, binary.LittleEndian, uint32(len(batch)))
			in.Write(batch)
			result, ok := log.fold.Apply(log.fold.State().Version, batch).(catalog.Result)
			if !ok {
				t.Fatalf("seed %d: today's program stops at its own log, at offset %d", seed, log.fold.State().Version)
			}
			log.taken[result.Err == nil]++
			want = append(want, fmt.Sprintf("%t %x", result.Err != nil, log.fold.Snapshot()))
		}
		command := exec.CommandContext(t.Context(), fold)
		var complaint bytes.Buffer
		command.Stdin, command.Stderr = &in, &complaint
		out, err := command.Output()
		if err != nil {
			t.Fatalf("seed %d: the first release stops: %v: %s", seed, err, &complaint)
		}
		got := strings.Split(strings.TrimSpace(string(out)), "\n")
		for i := range want {
			if i >= len(got) || got[i] != want[i] {
				t.Fatalf("seed %d: after %s\nfirst release %s\n        today %s", seed, log.history[i], got[min(i, len(got)-1)], want[i])
			}
		}
		if log.taken[true] < 100 || log.taken[false] < 50 {
			t.Errorf("seed %d: %d commands were taken and %d refused: the log says too little", seed, log.taken[true], log.taken[false])
		}
	}
}

// releasedEnv is set by `make released`, and so by `make rest`.
const releasedEnv = "TROUPE_RELEASED"

// buildFold builds testdata/fold among the released sources.
func buildFold(t *testing.T) string {
	if os.Getenv(releasedEnv) == "" {
		testenv.Elsewhere(t, "released-programs")
	}
	source := filepath.Join(t.TempDir(), "source")
	err := Oldest.Extract(t.Context(), source)
	if errors.Is(err, ErrAbsent) {
		testenv.Missing(t, "%v", err)
	}
	beside, fold := filepath.Join(source, "cmd", "fold"), filepath.Join(source, "fold")
	if err == nil {
		err = os.CopyFS(beside, os.DirFS(filepath.Join("testdata", "fold")))
	}
	if err == nil {
		err = Oldest.build(t.Context(), source, "./cmd/fold", fold)
	}
	if err != nil {
		t.Fatal(err)
	}
	return fold
}

// randomLog generates catalog commands. Most fit the catalog's state, some do not, and some are
// malformed.
type randomLog struct {
	random  *rand.Rand
	fold    *catalog.StateMachine
	history []string
	taken   map[bool]int
}

func newLog(seed uint64) *randomLog {
	l := &randomLog{random: rand.New(rand.NewPCG(seed, 1)), fold: catalog.NewStateMachine(), taken: map[bool]int{}}
	return l
}

func (l *randomLog) next() []byte {
	var commands []catalog.Command
	for range 1 + l.random.IntN(8)/7 {
		commands = append(commands, l.draw())
	}
	l.history = append(l.history, fmt.Sprintf("%#v", commands))
	return catalog.Batch(commands[0], id.Timestamp(l.random.IntN(1000)), commands[1:]...)
}

// draw returns a random command of any kind that the first release knows.
func (l *randomLog) draw() catalog.Command {
	r, s := l.random, l.fold.State()
	if s.Cluster == 0 {
		return catalog.Bootstrap{Cluster: 7, Node: 1, At: 5}
	}
	at, assigned := l.partition()
	switch r.IntN(15) {
	case 0:
		return catalog.DeleteTopic{Topic: at.Topic}
	case 1:
		return catalog.ReserveProducers{Count: r.Int64N(2000) - 10}
	case 2:
		return catalog.Forget{Replicas: []id.Replica{id.Replica(r.Uint64N(uint64(s.NextReplica))), id.Replica(r.Uint64N(uint64(s.NextReplica)))}}
	case 3, 4:
		set, other := l.settings(), l.settings()
		var unset []string
		for name := range other { // any order: the command sorts them
			unset = append(unset, name)
		}
		return catalog.AlterTopic{Topic: at.Topic, Set: set, Unset: unset}
	case 5, 6, 7:
		partitions := int32(r.IntN(4))
		names := []id.Topic{"orders", "a.b_c-1", "", ".", "__offsets", "no spaces", "ü", id.Topic(fmt.Sprint("t", r.IntN(30)))}
		c := catalog.CreateTopic{Name: names[max(0, r.IntN(20)-12)], Partitions: partitions, Settings: l.settings(), At: id.Timestamp(r.IntN(9))}
		if r.IntN(2) == 0 {
			c.Name = names[len(names)-1]
		}
		for range partitions {
			c.Placements = append(c.Placements, l.nodes(1+2*r.IntN(2)))
		}
		return c
	case 8, 9:
		c := catalog.Assign{Partition: at, Nodes: l.nodes(1 + r.IntN(5)), If: catalog.AnyVersion}
		if n := len(assigned.Replicas); n > 0 && r.IntN(3) == 0 {
			c.If, c.Replace = assigned.Version, []id.Replica{assigned.Replicas[r.IntN(n)].Replica}
		}
		return c
	case 10, 11:
		c := catalog.Moved{Partition: at, Version: assigned.Version}
		for _, p := range assigned.Leaving {
			c.Gone = append(c.Gone, p.Replica)
		}
		return c
	case 12:
		return catalog.Enlist{Node: l.node(), Rack: []string{"", "r1", "r2"}[r.IntN(3)]}
	case 13:
		if r.IntN(4) == 0 {
			return catalog.Dismiss{Node: l.node()}
		}
		return catalog.Drain{Node: l.node(), On: r.IntN(2) == 0}
	}
	if whole := assigned.Whole(); len(whole) > 0 && r.IntN(20) > 0 {
		return catalog.Recover{Partition: at, Survivor: whole[r.IntN(len(whole))].Replica, If: assigned.Version, At: 3}
	}
	return catalog.Succeed{Epoch: s.Epoch + 1<<32, Survivor: id.Replica(r.Uint64N(4)), At: 9}
}

// partition returns a random partition, usually of an existing topic.
func (l *randomLog) partition() (id.Partition, catalog.Assignment) {
	topics := append(slices.Collect(l.fold.State().Topics.Keys()), 99)
	p := id.Partition{Topic: topics[l.random.IntN(len(topics))], Number: int32(l.random.IntN(2))}
	a, _ := l.fold.State().Assignment(p)
	return p, a
}

func (l *randomLog) node() id.Node { return id.Node(1 + l.random.IntN(9)) }

func (l *randomLog) nodes(n int) (all []id.Node) {
	for _, at := range l.random.Perm(9)[:n] {
		all = append(all, id.Node(at+1))
	}
	return all
}

// settings returns random settings, including some that the first release does not know. Their
// values may be invalid.
func (l *randomLog) settings() map[string]string {
	names := []string{"retention.ms", "cleanup.policy", "no.such.setting"}
	for _, s := range catalog.Settings() {
		names = append(names, s.Name, s.Name, s.Name)
	}
	values := []string{"1", "3", "4096", "1MiB", "7d", "-1", "delete", "compact", "CreateTime", "logappendtime", ""}
	chosen := map[string]string{}
	for range max(0, l.random.IntN(5)-2) {
		name := names[l.random.IntN(len(names))]
		chosen[name] = values[l.random.IntN(len(values))]
		for _, s := range catalog.Settings() {
			if s.Name == name && s.Default != "" && l.random.IntN(2) == 0 {
				chosen[name] = s.Default
			}
		}
	}
	return chosen
}
