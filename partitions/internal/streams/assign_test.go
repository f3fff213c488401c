package streams

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// app runs the assignor repeatedly.
type app struct {
	topology *Topology
	tasks    []int32
	members  []Member
	standbys int
}

// newApp has one stateful subtopology, and a member in each of the processes.
func newApp(tasks int32, standbys int, processes ...string) *app {
	a := &app{topology: topologyOf(Subtopology{Changelogs: internal("c")}), tasks: []int32{tasks}, standbys: standbys}
	a.join(processes...)
	return a
}

func (a *app) join(processes ...string) {
	for _, p := range processes {
		a.members = append(a.members, Member{Process: p})
	}
}

// assign returns how many active tasks have moved.
func (a *app) assign() (moved int) {
	for i, next := range a.topology.Assign(a.tasks, a.members, a.standbys) {
		for _, task := range next.Active {
			if !slices.Contains(a.members[i].Previous.Active, task) {
				moved++
			}
		}
		a.members[i].Previous = next
	}
	return moved
}

func (a *app) check(t *testing.T) {
	t.Helper()
	active, standby, total := map[Task]int{}, map[Task]int{}, 0
	local, threads, load := map[string]bool{}, map[string]int{}, map[string]int{}
	for _, n := range a.tasks {
		total += int(n)
	}
	for _, m := range a.members {
		threads[m.Process]++
		load[m.Process] += len(m.Previous.Active)
		if n := len(m.Previous.Active) - total/len(a.members); n < 0 || n > 1 {
			t.Fatalf("a member has %d of %d tasks among %d members", len(m.Previous.Active), total, len(a.members))
		}
		for i, task := range slices.Concat(m.Previous.Active, m.Previous.Standby) {
			if local[fmt.Sprint(m.Process, task)] {
				t.Fatalf("process %s has task %v twice", m.Process, task)
			}
			if local[fmt.Sprint(m.Process, task)] = true; i < len(m.Previous.Active) {
				active[task]++
			} else {
				standby[task]++
			}
		}
	}
	for p, n := range threads {
		if s := shareOf(total, n, len(a.members)); load[p] < s.low || load[p] > s.high {
			t.Fatalf("process %s has %d tasks, want %+v", p, load[p], s)
		}
	}
	for s, n := range a.tasks {
		want := min(a.standbys, len(threads)-1) * len(a.topology.Subtopologies[s].Changelogs)
		for p := range n {
			if task := (Task{int32(s), p}); active[task] != 1 || standby[task] != want {
				t.Fatalf("task %v has %d owners and %d standbys, want 1 and %d", task, active[task], standby[task], want)
			}
		}
	}
	before := slices.Clone(a.members)
	a.assign()
	if diff := cmp.Diff(before, a.members); diff != "" {
		t.Fatalf("a second assignment differs:\n%s", diff)
	}
}

func TestRandomHistories(t *testing.T) {
	for seed := range uint64(150) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			a := &app{topology: new(Topology), members: []Member{{Process: "0"}}}
			for range 1 + r.IntN(3) {
				a.topology.Subtopologies = append(a.topology.Subtopologies, Subtopology{Changelogs: internal("c")[:r.IntN(2)]})
				a.tasks = append(a.tasks, 1+r.Int32N(9))
			}
			for range 20 {
				switch i := r.IntN(len(a.members)); r.IntN(7) {
				case 0, 1, 2:
					a.join(fmt.Sprint(r.IntN(5)))
				case 3:
					a.members = slices.Delete(a.members, i, min(i+1, len(a.members)-1))
				case 4:
					a.standbys = r.IntN(4)
				case 5:
					a.tasks[0] = 1 + r.Int32N(12)
				case 6:
					a.members[i].Offsets = append(a.members[i].Offsets, TaskOffset{Task{r.Int32N(5) - 1, r.Int32N(9)}, 5})
				}
				a.assign()
				a.check(t)
			}
		})
	}
}

func TestFewestTasksMove(t *testing.T) {
	a := newApp(12, 1, "a", "b")
	a.assign()
	a.join("c")
	if moved := a.assign(); moved != 4 {
		t.Errorf("%d tasks moved to a third member", moved)
	}
	for _, m := range a.members {
		if len(m.Previous.Standby) != 4 {
			t.Errorf("process %s has the standbys %v", m.Process, m.Previous.Standby)
		}
	}
	a.members = a.members[1:]
	if moved := a.assign(); moved != 4 {
		t.Errorf("%d tasks moved after a member left", moved)
	}
}

func TestSubtopologiesAreSpread(t *testing.T) {
	a := &app{topology: wordCount(), tasks: []int32{6, 6}}
	for _, p := range []string{"a", "b", "c"} {
		a.join(p)
		a.assign()
	}
	for _, m := range a.members {
		if active := m.Previous.Active; active[1].Subtopology != 0 || active[2].Subtopology != 1 {
			t.Errorf("process %s has %v", m.Process, active)
		}
	}
}

// Threads join one by one, so a new process has standbys, still empty, when its second thread joins.
func TestNewProcessGetsItsShareOfStatefulTasks(t *testing.T) {
	for _, c := range []struct{ processes, threads, tasks int }{{1, 2, 8}, {1, 8, 64}, {2, 4, 48}, {3, 4, 48}} {
		for standbys := range 2 {
			a := &app{topology: wordCount(), tasks: slices.Repeat([]int32{int32(c.tasks / 2)}, 2), standbys: standbys}
			old := c.processes * c.threads
			for i := range old {
				a.join(fmt.Sprint(i / c.threads))
			}
			a.assign()
			for range c.threads {
				a.join("new")
				a.assign()
			}
			stateful := 0
			for _, m := range a.members[old:] {
				for _, task := range m.Previous.Active {
					stateful += int(task.Subtopology)
				}
			}
			if share := c.tasks / 2 / (c.processes + 1); stateful != share {
				t.Errorf("%+v with %d standbys: it got %d stateful tasks, want %d", c, standbys, stateful, share)
			}
			a.check(t)
		}
	}
}

// KAFKA-20719: a cold start ignored local state.
func TestColdStartUsesLocalState(t *testing.T) {
	a := newApp(4, 0, "a", "b")
	a.members[0].Offsets = []TaskOffset{{Task{0, 0}, 7}, {Task{0, 1}, 9}, {Task{0, 2}, 9}}
	a.members[1].Offsets = []TaskOffset{{Task{0, 0}, 9}, {Task{0, 1}, 7}, {Task{0, 3}, 9}}
	a.assign()
	if got := a.members[0].Previous.Active; !slices.Equal(got, []Task{{0, 1}, {0, 2}}) {
		t.Errorf("the first member got %v", got)
	}
}

func TestRestartedProcessGetsItsTasksBack(t *testing.T) {
	a := newApp(4, 0, "a")
	a.assign()
	a.members = append(a.members, Member{Process: "b", Offsets: []TaskOffset{{Task{0, 0}, 7}, {Task{0, 2}, 7}}})
	a.assign()
	if got := a.members[1].Previous.Active; !slices.Equal(got, []Task{{0, 0}, {0, 2}}) {
		t.Errorf("it got %v", got)
	}
}

func TestStandbyIsPromotedOnItsMember(t *testing.T) {
	a := newApp(2, 1, "b", "b", "c")
	a.members[1].Previous.Standby, a.members[2].Previous.Standby = []Task{{0, 1}}, []Task{{0, 0}}
	a.assign()
	if b, c := a.members[1].Previous.Active, a.members[2].Previous.Active; !slices.Equal(b, []Task{{0, 1}}) || !slices.Equal(c, []Task{{0, 0}}) {
		t.Errorf("the members with standbys got %v and %v", b, c)
	}
}

// KAFKA-20899: standby placement skipped members.
func TestStandbysUseAllMembersOfAProcess(t *testing.T) {
	a := newApp(8, 1, "a", "a", "b", "b")
	a.assign()
	for i, m := range a.members {
		if len(m.Previous.Standby) != 2 {
			t.Errorf("member %d has the standbys %v", i, m.Previous.Standby)
		}
	}
}

func TestStandbysStayWithinMaxTasks(t *testing.T) {
	a, total := newApp(MaxTasks/2-1, 2, "a", "b", "c"), 0
	for _, m := range a.topology.Assign(a.tasks, a.members, a.standbys) {
		total += len(m.Active) + len(m.Standby)
	}
	if total != MaxTasks-2 {
		t.Errorf("%d tasks are assigned", total)
	}
}

// BenchmarkAssign assigns 10,000 tasks with two standbys each to 200 members.
func BenchmarkAssign(b *testing.B) {
	for _, processes := range []int{200, 25} {
		a := &app{topology: new(Topology), tasks: slices.Repeat([]int32{500}, 20), standbys: 2}
		a.topology.Subtopologies = slices.Repeat([]Subtopology{{Changelogs: internal("c")}}, 20)
		for i := range 200 {
			a.join(fmt.Sprint(i % processes))
		}
		run := func(name string) {
			b.Run(fmt.Sprintf("%d processes/%s", processes, name), func(b *testing.B) {
				for b.Loop() {
					a.topology.Assign(a.tasks, a.members, a.standbys)
				}
			})
		}
		run("new")
		for i, result := range a.topology.Assign(a.tasks, a.members[:100], a.standbys) {
			a.members[i].Previous = result
		}
		run("doubled")
	}
}
