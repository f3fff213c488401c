package membership

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// recordingDelegate records the messages that reach it.
type recordingDelegate struct {
	memberlist.Delegate
	messages [][]byte
}

// NotifyMsg implements memberlist.Delegate.
func (s *recordingDelegate) NotifyMsg(message []byte) { s.messages = append(s.messages, message) }

// TestFilter checks that only the messages that brokers send reach serf.
func TestFilter(t *testing.T) {
	message := func(kind byte, content any) []byte {
		b := bytes.NewBuffer([]byte{kind})
		if err := codec.NewEncoder(b, new(codec.MsgpackHandle)).Encode(content); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	type leave struct { // as serf has it
		LTime uint64
		Node  string
		Prune bool
	}
	const node = "0000000000000002"
	passes := [][]byte{message(leaveMessage, leave{7, node, false}), message(joinMessage, map[string]any{"LTime": 7, "Node": node})}
	refused := [][]byte{
		{},
		{leaveMessage},
		message(leaveMessage, leave{7, node, true}),
		message(leaveMessage, map[string]any{"Prune": true}),
		message(leaveMessage, map[string]any{"LTime": 7, "Node": node, "Prune": 1}),
		message(leaveMessage, []any{7, node, true}),
		message(leaveMessage, "garbage"),
	}
	for kind := byte(joinMessage + 1); kind > joinMessage; kind++ { // to 255
		refused = append(refused, message(kind, map[string]any{"Name": "_serf_use-key", "Node": node}))
	}
	var received recordingDelegate
	for _, m := range append(refused, passes...) {
		filter{&received}.NotifyMsg(m)
	}
	if d := cmp.Diff(passes, received.messages); d != "" {
		t.Fatalf("came through (-want +got):\n%s", d)
	}
}

// TestUnlistedCallsAreRefused has a client with the secret use every serf feature that brokers do
// not. The keys are unchanged, no member is forgotten, and no broker responds.
func TestUnlistedCallsAreRefused(t *testing.T) {
	t.Parallel()
	key := newKey()
	a := open(t, Options{Self: Member{Node: 1, Cluster: ours}, Keys: [][]byte{key}})
	b := open(t, Options{Self: Member{Node: 2, Cluster: ours}, Keys: [][]byte{key}, Seeds: addresses([]*broker{a})})
	a.awaitAlive(1, 2)
	b.awaitAlive(1, 2)

	config := Options{Self: Member{Node: 3}, Timing: quick}.serfConfig(net.IPv4(127, 0, 0, 1), 0, nil)
	tags, err := encodeTags(Member{Incarnation: 1, Cluster: ours})
	if err != nil {
		t.Fatal(err)
	}
	config.Tags, config.LogOutput, config.MemberlistConfig.LogOutput = tags, io.Discard, io.Discard
	if config.MemberlistConfig.Keyring, err = memberlist.NewKeyring(nil, key); err != nil {
		t.Fatal(err)
	}
	caller, err := serf.Create(config)
	if err != nil {
		t.Fatal(err)
	}
	defer caller.Shutdown()
	if _, err := caller.Join(addresses([]*broker{a, b}), true); err != nil {
		t.Fatal(err)
	}
	a.awaitAlive(1, 2, 3)
	b.awaitAlive(1, 2, 3)

	if err := errors.Join(caller.RemoveFailedNodePrune(nodeName(2)), caller.UserEvent("deploy", []byte("now"), false)); err != nil {
		t.Fatal(err)
	}
	keys := caller.KeyManager()
	for _, call := range []func(string) (*serf.KeyResponse, error){keys.InstallKey, keys.UseKey, keys.RemoveKey} {
		if r, _ := call(base64.StdEncoding.EncodeToString(newKey())); r.NumResp > 1 { // it answers itself
			t.Errorf("%d have answered a call about keys", r.NumResp)
		}
	}
	if r, _ := keys.ListKeys(); r.NumResp > 1 {
		t.Errorf("%d have told their keys", r.NumResp)
	}
	for _, each := range []*broker{a, b} {
		if d := cmp.Diff([][]byte{key}, each.keys.GetKeys()); d != "" {
			t.Errorf("node %v has keys (-want +got):\n%s", each.self.Node, d)
		}
	}
	b.SetCatalog(true)
	a.await("b's news", func(v *View) bool { m, _ := v.Member(2); return m.Alive && m.Catalog })
}
