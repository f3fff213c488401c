package groups

import (
	"fmt"
	"reflect"
	"testing"
)

var rackChange = &change{Group: "g", Epoch: 1, Kind: Heartbeat, Put: []Member{{ID: "a", Rack: "r"}, {ID: "b"}}}

// withRack returns a group in which only member a has a rack.
func withRack(t testing.TB) *host {
	h, q := newHost(t, Limits{}), joinBeat("a")
	q.Rack = "r"
	h.send(q)
	h.send(joinBeat("b"))
	return h
}

// A consumer sends its rack only when it joins.
func TestRackIsKept(t *testing.T) {
	h := withRack(t)
	h.failOver()
	q := emptyBeat("a", 1)
	q.Client = "changed"
	h.send(q)
	restored := NewStateMachine()
	if err := restored.Restore(h.machine.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if m := restored.Group("g").Members; m[0].Rack != "r" || m[0].Client != "changed" || m[1].Rack != "" {
		t.Errorf("members: %+v", m)
	}
	h.leave("a")
	if version := h.machine.Snapshot()[0]; version != plainSnapshotVersion {
		t.Errorf("a snapshot without racks has version %d", version)
	}
}

func TestRackBytes(t *testing.T) {
	described := &Described{Group: Group{Name: "g", Kind: Heartbeat, Members: rackChange.Put}}
	if got, err := DecodeAnswer(new(Describe), EncodeAnswer(described), nil); !reflect.DeepEqual(got, described) {
		t.Errorf("decoded %+v, %v", got, err)
	}
	pinned(t, "racks.txt", fmt.Sprintf("beat %x\nchange %x\ndescribed %x\nsnapshot %x\n",
		EncodeRequest(&Beat{Group: "g", Member: "a", Rack: "r"}), encodeCommand(rackChange), EncodeAnswer(described),
		withRack(t).machine.Snapshot()))
}
