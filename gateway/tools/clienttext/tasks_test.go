package clienttext

import (
	"fmt"
	"testing"

	"troupe/gateway/protocol"
)

func TestProcessesMergeTheirThreads(t *testing.T) {
	thread := func(process, subtopology string, active ...int32) protocol.GroupMember {
		tasks := []protocol.StreamsTasks{{Subtopology: subtopology, Partitions: active}}
		return protocol.GroupMember{Streams: &protocol.StreamsMember{Process: process, Active: tasks}}
	}
	got := ""
	for _, p := range Processes([]protocol.GroupMember{
		thread("b", "10", 0), thread("b", "2", 1, 5), thread("a", "2", 3), thread("b", "2", 0, 2), {},
	}) {
		got += fmt.Sprintln(p.Process, p.Members, p.Active, p.Active["2"])
	}
	if want := "a 1 2:[3] [3]\nb 3 2:[0-2,5] 10:[0] [0 1 2 5]\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
