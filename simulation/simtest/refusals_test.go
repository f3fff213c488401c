package simtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRefusedVersionFailsTheRun(t *testing.T) {
	sends := func(r kmsg.Request) func(*Sim) error {
		return await(0, func(p *Process) error { _, _ = dial(p, 0).call(r); return nil })
	}
	old := &kmsg.OffsetCommitRequest{Version: 1}
	for want, request := range map[string]kmsg.Request{
		"OffsetCommit version 1 (supported versions are 2 to": old,
		"Produce version 2 (supported versions are 3 to":      &kmsg.ProduceRequest{Version: 2, Acks: 1},
		"Metadata version 99":                                 &kmsg.MetadataRequest{Version: 99},
		"StopReplica version 0":                               &kmsg.StopReplicaRequest{},
	} {
		r := Once(t, Config{}, sends(request))
		wantReport(t, fmt.Sprint(r.Err), "unsupported-version: ", want, "from app", `Allow("unsupported-version")`)
	}
	pass(t, "", sends(&kmsg.ApiVersionsRequest{Version: 99}))

	allowed := pass(t, "", func(s *Sim) error { s.Allow("unsupported-version"); return sends(old)(s) })
	wantReport(t, fmt.Sprint(allowed.Notes), "OffsetCommit version 1")
	panicked := Once(t, Config{}, await(0, func(p *Process) error { must(dial(p, 0).call(old)); return nil }))
	wantReport(t, fmt.Sprint(panicked.Notes), "OffsetCommit version 1")
}

// The acceptance tests of the examples cover what only the overlay can refuse.
func TestDefaultResolverIsGuarded(t *testing.T) {
	var queried atomic.Bool
	defer func(r *net.Resolver) { net.DefaultResolver = r }(net.DefaultResolver)
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		queried.Store(true)
		return nil, errors.New("no name server")
	}}
	lookUp := func(*Process) error { _, _ = net.LookupIP("kafka.test."); return nil }
	_ = lookUp(nil) // the first lookup creates global channels, which must not belong to a run
	queried.Store(false)

	r := Once(t, Config{}, await(0, lookUp))
	wantReport(t, fmt.Sprint(r.Err), "real-network: app tried to look up", ":\nnet.LookupIP\n", t.Name())
	if queried.Load() {
		t.Error("the query was not refused")
	}
	pass(t, "", func(s *Sim) error { s.Allow("real-network"); return await(0, lookUp)(s) })
	if !queried.Load() {
		t.Error("the query was refused despite the opt-out")
	}
}

func TestLeakNamesEveryProcess(t *testing.T) {
	names := []string{"billing-1", "billing-2", "mail", "shop"} // more than a report has stacks
	r := Once(t, Config{}, func(s *Sim) error {
		for _, name := range names {
			s.Go(name, func(*Process) { go func() { select {} }() })
		}
		return nil
	})
	wantReport(t, fmt.Sprint(r.Err), "4 goroutines of "+strings.Join(names, ", ")+" had not ended")
	for _, header := range []string{`[select] {process: "app"}:`, `[select] {process: app}:`} {
		if got := processOf(header); got != "app" {
			t.Errorf("%s names %q", header, got)
		}
	}
}
