package clienttext

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
)

// Tasks has the partition numbers of a Kafka Streams application's tasks, by subtopology.
type Tasks map[string][]int32

// TasksOf converts a member's tasks.
func TasksOf(listed []protocol.StreamsTasks) Tasks {
	t := Tasks{}
	t.add(listed)
	return t
}

func (t Tasks) add(listed []protocol.StreamsTasks) {
	for _, some := range listed {
		t[some.Subtopology] = append(t[some.Subtopology], some.Partitions...)
	}
}

// String formats tasks as "0:[0-3,7] 1:[2]". Kafka Streams calls the last one 1_2. The client has
// chosen the names of the subtopologies, so the caller must escape the result.
func (t Tasks) String() string {
	var parts []string
	for _, subtopology := range slices.SortedFunc(maps.Keys(t), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) // they are decimal numbers
	}) {
		parts = append(parts, subtopology+":["+Ranges(t[subtopology])+"]")
	}
	return strings.Join(parts, " ")
}

// Process is an instance of a Kafka Streams application, with the tasks of all its threads.
type Process struct {
	Process  string `json:"process"`
	Host     string `json:"host"`
	Endpoint string `json:"endpoint,omitempty"`
	Members  int    `json:"members"`
	Active   Tasks  `json:"active_tasks"`
	Standby  Tasks  `json:"standby_tasks"`
}

// Processes returns the processes of a streams group, sorted. Other groups have none.
func Processes(members []protocol.GroupMember) []*Process {
	all, byName := []*Process{}, map[string]*Process{}
	for _, m := range members {
		if m.Streams == nil {
			continue
		}
		p := byName[m.Streams.Process]
		if p == nil {
			p = &Process{Process: m.Streams.Process, Host: m.Host, Active: Tasks{}, Standby: Tasks{}}
			all, byName[p.Process] = append(all, p), p
		}
		p.Members++
		p.Endpoint = cmp.Or(p.Endpoint, m.Streams.Endpoint)
		p.Active.add(m.Streams.Active)
		p.Standby.add(m.Streams.Standby)
	}
	for _, p := range all {
		for _, tasks := range []Tasks{p.Active, p.Standby} {
			for _, numbers := range tasks {
				slices.Sort(numbers)
			}
		}
	}
	slices.SortFunc(all, func(a, b *Process) int { return cmp.Compare(a.Process, b.Process) })
	return all
}

// Ranges formats numbers as ranges: 0-3,7.
func Ranges(numbers []int32) string {
	numbers = slices.Sorted(slices.Values(numbers))
	var parts []string
	for i := 0; i < len(numbers); {
		last := i
		for last+1 < len(numbers) && numbers[last+1] == numbers[last]+1 {
			last++
		}
		part := strconv.Itoa(int(numbers[i]))
		if last > i {
			part += "-" + strconv.Itoa(int(numbers[last]))
		}
		parts = append(parts, part)
		i = last + 1
	}
	return strings.Join(parts, ",")
}
