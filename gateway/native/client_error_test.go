package native

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Every sentinel of the packages behind the gateway has exactly one row in exchange.Codes. Without
// a row, it would reach clients as INTERNAL.
func TestEverySentinelHasACode(t *testing.T) {
	want := map[string]bool{}
	for _, dir := range []string{"../../partitions", "../../partitions/catalog", "../../partitions/batch", "../../partitions/groups", "../../partitions/queues"} {
		for _, name := range sentinels(t, dir+"/errors.go") {
			want[name] = true
		}
	}
	for _, file := range []string{"../../partitions/transaction.go", "../../partitions/transactions/request.go"} {
		for _, name := range sentinels(t, file) {
			want[name] = true
		}
	}
	want[access.ErrNotAuthorized.Error()] = true
	want[partitions.ErrNotCompacted.Error()] = true
	want[batch.ErrMisplacedKey.Error()] = true
	want[exchange.ErrNotIndexed.Error()] = true
	seen := map[string]bool{}
	for _, r := range exchange.Codes {
		text := r.Sentinel.Error()
		if seen[text] {
			t.Errorf("%q stands twice in the table", text)
		}
		if !want[text] {
			t.Errorf("%q is in the table and declared nowhere", text)
		}
		seen[text] = true
		s := NewSession(newFakeBroker(t), exchange.Limits{}, nil)
		if got := s.clientError("x", fmt.Errorf("context: %w", r.Sentinel)); got.Code != r.Code || !strings.Contains(got.Message, "context") {
			t.Errorf("%q becomes %v", text, got)
		}
		if got := s.readError("x", r.Sentinel); got.Outcome() == protocol.Unknown && got.Code != protocol.CodeInternal {
			t.Errorf("reading: %q becomes %v, whose outcome is unknown", text, got)
		}
	}
	for text := range want {
		if !seen[text] {
			t.Errorf("%q has no code", text)
		}
	}
}

// sentinels returns the texts of the errors that a file declares with errors.New.
func sentinels(t *testing.T, path string) []string {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	var texts []string
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		if f, ok := call.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "New" {
			texts = append(texts, strings.Trim(call.Args[0].(*ast.BasicLit).Value, `"`))
		}
		return true
	})
	if len(texts) == 0 {
		t.Fatalf("%s declares no errors", path)
	}
	return texts
}

func TestRefusalsCarryDetails(t *testing.T) {
	s := NewSession(newFakeBroker(t), exchange.Limits{ThrottleMillis: 250}, nil)
	if s.clientError("x", nil) != nil || s.readError("x", nil) != nil {
		t.Error("no error is refused")
	}
	e := s.clientError("x", fmt.Errorf("far: %w", &partitions.RangeError{Err: partitions.ErrOffsetMismatch, Asked: 5, LogStart: 1, LogEnd: 9}))
	if e.Code != protocol.CodeOffsetMismatch || (e.Details != protocol.Details{Asked: 5, LogStart: 1, LogEnd: 9}) {
		t.Errorf("got %v %+v", e, e.Details)
	}
	if e := s.clientError("x", partitions.ErrThrottled); !near(e.Details.WaitMillis, 250) {
		t.Errorf("got %+v", e.Details)
	}
	for node, gateway := range map[id.Node]string{0: "", 0xb2: "127.0.0.1:9742", 0xff: ""} {
		e := s.clientError("x", fmt.Errorf("here: %w", &partitions.NotLeaderError{Leader: node, Term: 4}))
		if e.Code != protocol.CodeNotLeader || (e.Details != protocol.Details{Leader: node, Gateway: gateway, Term: 4}) {
			t.Errorf("leader %v: got %v %+v", node, e, e.Details)
		}
	}
	if e := s.clientError("x", errors.New("surprise")); e.Code != protocol.CodeInternal || e.Outcome() != protocol.Unknown || e.Retriable {
		t.Errorf("got %v", e)
	}
}

// An error begins with the number of brokers that are down only if the partition has no leader.
func TestRefusalsNameTheCause(t *testing.T) {
	b := newFakeBroker(t)
	for _, command := range []catalog.Command{catalog.Enlist{Node: 0xb2, Level: catalog.NewestLevel}, catalog.Enlist{Node: 0xb3, Level: catalog.NewestLevel}, catalog.Enlist{Node: 0xb4, Level: catalog.NewestLevel}, catalog.Dismiss{Node: 0xb4}} {
		if r := b.apply(command); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	s := NewSession(b, exchange.Limits{}, func(exchange.Reply) {})
	for _, c := range []struct {
		err  error
		want string
	}{
		{&partitions.NotLeaderError{Term: 2}, `2 of 3 brokers are down: topic "a": `},
		{fmt.Errorf("no broker lives: %w", partitions.ErrNotReady), `2 of 3 brokers are down: topic "a": `},
		{&partitions.NotLeaderError{Term: 2, Leader: testNode}, `topic "a": `},
		{fmt.Errorf("there is no such topic: %w", partitions.ErrUnknownTopic), `topic "a": `},
	} {
		if got := s.clientError(subject("a"), c.err); !strings.HasPrefix(got.Message, c.want) {
			t.Errorf("%v is told as %q, want %q", c.err, got.Message, c.want)
		}
	}
}

// While brokers are down, a fetch from thousands of partitions gets an error for each, and
// describing the cluster visits all partitions.
func TestRefusalsWithoutALeaderAreCheap(t *testing.T) {
	b := newFakeBroker(t)
	s := NewSession(b, exchange.Limits{}, func(exchange.Reply) {})
	s.clientError(subject("a"), &partitions.NotLeaderError{Term: 2})
	if n := b.described.Load(); n != 0 {
		t.Errorf("the cluster was described %d times for one refusal", n)
	}
}

// Error messages omit internal IDs and the sentinel's text, which the code already expresses.
func TestRefusalsSpeak(t *testing.T) {
	s := NewSession(newFakeBroker(t), exchange.Limits{}, func(exchange.Reply) {})
	for _, c := range []struct {
		err  error
		want string
	}{
		{fmt.Errorf("there is no such topic: %w", partitions.ErrUnknownTopic), `topic "a": there is no such topic`},
		{fmt.Errorf("%w: the broker stops", partitions.ErrUnavailable), `topic "a": the broker stops`},
		{fmt.Errorf("topic \"a\" exists already, as t16: %w", catalog.ErrTopicExists), `topic "a" exists already, as t16`},
		{partitions.ErrThrottled, `topic "a": partitions: throttled`},
		{fmt.Errorf("t17/0: no broker lives: %w", partitions.ErrNotReady), `topic "a": no broker lives`},
		{fmt.Errorf("partition t17/0: 2 replicas: %w", catalog.ErrInvalidAssignment), `topic "a": 2 replicas`},
	} {
		if got := s.clientError(subject("a"), c.err); got.Message != c.want {
			t.Errorf("%v is told as %q, want %q", c.err, got.Message, c.want)
		}
	}
}
