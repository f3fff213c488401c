package groups

import (
	"fmt"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// server returns a thread that serves queries at the host that has its process's name.
func (h *host) server(member string) *thread {
	m := h.thread(member)
	m.join.Endpoint = Endpoint{Host: m.join.Process, Port: 80}
	return m
}

// knows sends a heartbeat, and expects the active and standby partitions of each host.
func (t *thread) knows(want string) {
	t.h.t.Helper()
	numbers := func(all []id.Partition) (list []int32) {
		for _, p := range all {
			list = append(list, p.Number)
		}
		return list
	}
	t.beat()
	var got string
	for _, s := range t.endpoints.Servers {
		got += fmt.Sprint(s.Endpoint.Host, numbers(s.Active), numbers(s.Standby), ";")
	}
	if got != want {
		t.h.t.Errorf("%s knows the endpoints %s, want %s", t.join.Member, got, want)
	}
}

// KAFKA-20887: clients hashed keys by the number of partitions that were not moving.
func TestEndpointsListMovingPartitions(t *testing.T) {
	h := newStreamsHost(t, "t:4 c:4", oneStandby)
	a, b := h.server("a"), h.server("b")
	settle(a)
	b.knows("a[0 1 2 3] [];b[] [0 1];")
	settle(a, b)
	b.knows("a[0 1] [2 3];b[2 3] [0 1];")
}

func TestEndpointsAreEmptyWhileTasksAreUnassigned(t *testing.T) {
	h := newStreamsHost(t, "t:4 c:4")
	a, b := h.server("a"), h.server("b")
	settle(a, b)
	h.c.Know(streamsCatalog("t:4 c:4", catalog.StreamsAssignmentInterval+"=1000"))
	h.server("c").beat()
	settle(a, b)
	b.leave(EpochLeaves)
	a.knows("a[] [];c[] [];")
}

func TestEndpointsForgetATaskThatMovesToAMemberWithoutOne(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a, b := h.server("a"), h.thread("b")
	settle(a)
	b.knows("a[0 1] [];")
	settle(a, b)
	b.knows("a[0] [];")
}
