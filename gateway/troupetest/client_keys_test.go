package troupetest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
)

// keyClient uses the indexed topic "t".
type keyClient struct {
	*client.Client
	t *testing.T
}

func newKeyClient(t *testing.T, c *client.Client, partitioner string) keyClient {
	t.Helper()
	k := keyClient{c, t}
	_, err := c.CreateTopic(t.Context(), "t", 3, map[string]string{"key.index": partitioner})
	k.check(err)
	return k
}

func (k keyClient) check(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

func (k keyClient) append(key string, options client.AppendOptions, values ...string) (client.Appended, error) {
	var records []*client.Record
	for _, v := range values {
		records = append(records, &client.Record{Value: []byte(v)})
	}
	return k.AppendKey(k.t.Context(), "t", []byte(key), options, records...)
}

func (k keyClient) read(key string, q client.KeyQuery) (*client.KeyHistory, []string) {
	k.t.Helper()
	h, err := k.ReadKey(k.t.Context(), "t", []byte(key), q)
	k.check(err)
	var values []string
	for _, r := range h.Records {
		values = append(values, string(r.Value))
	}
	return h, values
}

func ifVersion(v client.Version) client.AppendOptions {
	return client.AppendOptions{If: client.IfVersion(v)}
}

func TestClientKeyConditions(t *testing.T) {
	t.Parallel()
	k := newKeyClient(t, troupetest.Start(t).Client(t), "sarama")
	r, none, err := k.ReadNewest(t.Context(), "t", []byte("ann"))
	if r != nil || err != nil || none.IsZero() || none.Offset() != client.NoOffset {
		t.Fatalf("a key without records: %v, version %v, %v", r, none, err)
	}
	first, err := k.append("ann", ifVersion(none), "a")
	if err != nil || first.Version.Offset() != 0 || first.Partition != batch.Sarama.Partition([]byte("ann"), 3) {
		t.Fatalf("the first append: %+v, %v", first, err)
	}
	second, err := k.append("ann", client.AppendOptions{If: client.IfVersion(first.Version), ID: "x"}, "b", "c")
	k.check(err)
	for _, stale := range []client.Condition{client.IfNew(), client.IfVersion(none), client.IfVersion(first.Version), client.IfVersion(client.VersionAt(0))} {
		_, err := k.append("ann", client.AppendOptions{If: stale}, "no")
		conflict, ok := errors.AsType[*client.ConflictError](err)
		if !ok || conflict.Current != second.Version || !errors.Is(err, client.CodeVersionMismatch) || client.Retriable(err) {
			t.Errorf("%+v: %v", stale, err)
		}
	}
	_, err = k.append("ann", client.AppendOptions{}, "d") // is no condition on version 0
	k.check(err)
	again, err := k.append("ann", client.AppendOptions{If: client.IfVersion(first.Version), ID: "x"}, "b", "c")
	if err != nil || !again.Duplicate || again.Version != second.Version {
		t.Errorf("a repeated ID: %+v, %v", again, err)
	}
	for name, c := range map[string]struct {
		key     string
		options client.AppendOptions
		records []*client.Record
	}{
		"unknown version": {"bob", ifVersion(client.Version{}), []*client.Record{{}}},
		"empty key":       {records: []*client.Record{{}}},
		"no records":      {key: "ann"},
		"another key":     {key: "ann", records: []*client.Record{{Key: []byte("bob")}}},
		"long ID":         {"ann", client.AppendOptions{ID: strings.Repeat("x", 129)}, []*client.Record{{}}},
		"ID as a header":  {key: "ann", records: []*client.Record{{Headers: []client.Header{{Key: client.IDHeader, Value: []byte("x")}}}}},
	} {
		if _, err := k.AppendKey(t.Context(), "t", []byte(c.key), c.options, c.records...); !errors.Is(err, client.CodeInvalidRequest) {
			t.Errorf("%s: %v", name, err)
		}
	}
	h, values := k.read("ann", client.KeyQuery{})
	if !slices.Equal(values, []string{"a", "b", "c", "d"}) || !h.Complete || h.Next != nil || h.Version.Offset() != 3 ||
		len(h.Records[1].Headers) != 0 || string(h.Records[2].Headers[0].Value) != "x" {
		t.Errorf("the history: %q, %+v", values, h)
	}
}

func TestClientKeyPages(t *testing.T) {
	t.Parallel()
	k := newKeyClient(t, troupetest.Start(t).Client(t), "java")
	var all []string
	for i := range 2500 { // more than two pages of the protocol
		all = append(all, strconv.Itoa(i))
	}
	last, err := k.append("ann", client.AppendOptions{}, all...)
	k.check(err)
	for _, newestFirst := range []bool{false, true} {
		want := slices.Clone(all)
		if newestFirst {
			slices.Reverse(want)
		}
		for _, limit := range []int{0, 700, 1200} {
			var got []string
			for q := (&client.KeyQuery{NewestFirst: newestFirst, Limit: limit}); q != nil; {
				h, values := k.read("ann", *q)
				var version client.Version
				if slices.Contains(values, "2499") {
					version = last.Version
				}
				if h.Version != version || h.Next != nil && len(values) != limit {
					t.Fatalf("%+v: %d records, version %v", *q, len(values), h.Version)
				}
				got, q = append(got, values...), h.Next
			}
			if !slices.Equal(got, want) {
				t.Errorf("newest first %t, limit %d: %d records, or in another order", newestFirst, limit, len(got))
			}
		}
	}
	if h, values := k.read("ann", client.KeyQuery{After: client.VersionAt(0), Before: client.VersionAt(3)}); !slices.Equal(values, all[1:3]) || !h.Version.IsZero() {
		t.Errorf("between bounds: %q, version %v", values, h.Version)
	}
	if h, values := k.read("ann", client.KeyQuery{After: last.Version}); values != nil || h.Version != last.Version {
		t.Errorf("after the newest: %q, version %v", values, h.Version)
	}
	_, err = k.DeleteRecords(t.Context(), "t", map[int32]client.Offset{last.Partition: 10})
	k.check(err)
	if h, values := k.read("ann", client.KeyQuery{}); h.Complete || len(values) != 2490 {
		t.Errorf("after a trim: %d records, complete %t", len(values), h.Complete)
	}
}

func TestClientVersionBelongsToItsTopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	k := newKeyClient(t, b.Client(t), "java")
	old, err := k.append("ann", client.AppendOptions{}, "old")
	k.check(err)
	var stored client.Version
	text, err := json.Marshal(old.Version)
	if k.check(errors.Join(err, json.Unmarshal(text, &stored))); stored != old.Version {
		t.Fatalf("%s became %#v", text, stored)
	}
	if err := stored.UnmarshalText([]byte("0")); err == nil {
		t.Error("a bare number is accepted as a version")
	}
	k.check(b.Client(t).DeleteTopic(t.Context(), "t"))
	_, err = newKeyClient(t, b.Client(t), "java").append("ann", client.AppendOptions{}, "new")
	k.check(err)

	_, err = k.append("ann", ifVersion(stored), "no")
	if conflict, ok := errors.AsType[*client.ConflictError](err); !ok || !conflict.Current.IsZero() {
		t.Errorf("an append with the old version: %v", err)
	}
	if _, err := k.ReadKey(t.Context(), "t", []byte("ann"), client.KeyQuery{After: stored}); !errors.Is(err, client.CodeTopicRecreated) {
		t.Errorf("a read after the old version: %v", err)
	}
	h, values := k.read("ann", client.KeyQuery{})
	text, err = h.Version.MarshalText()
	k.check(errors.Join(err, stored.UnmarshalText(append(text, '0')))) // of another era
	if _, err := k.append("ann", ifVersion(stored), "no"); !errors.As(err, new(*client.ConflictError)) {
		t.Errorf("an append with a version of another era: %v", err)
	}
	if _, err := k.ReadKey(t.Context(), "t", []byte("ann"), client.KeyQuery{After: stored}); !errors.Is(err, client.CodeTopicRecreated) {
		t.Errorf("a read after a version of another era: %v", err)
	}
	if _, err := k.append("ann", ifVersion(h.Version), "yes"); err != nil || len(values) != 1 || h.Version.Offset() != stored.Offset() {
		t.Errorf("in the new topic: %q, version %v, %v", values, h.Version, err)
	}
}

// losingConn breaks instead of delivering the next response, once lose is set.
type losingConn struct {
	net.Conn
	lose  *atomic.Bool
	armed atomic.Bool
}

func (c *losingConn) Write(b []byte) (int, error) {
	if strings.Contains(string(b), "lose me") && c.lose.Swap(false) {
		c.armed.Store(true)
	}
	return c.Conn.Write(b)
}

func (c *losingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.armed.Load() {
		return 0, errors.New("connection reset")
	}
	return n, err
}

func TestClientRetriesALostAppendOnlyWithAnID(t *testing.T) {
	t.Parallel()
	var lose atomic.Bool
	k := newKeyClient(t, troupetest.Start(t).Client(t, client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return &losingConn{Conn: conn, lose: &lose}, err
	})), "java")
	_, err := k.append("ann", client.AppendOptions{If: client.IfNew()}, "first") // the partition is ready from now on
	k.check(err)
	lose.Store(true)
	if _, err := k.append("ann", client.AppendOptions{}, "lose me"); !errors.Is(err, client.ErrOutcomeUnknown) {
		t.Errorf("without an ID: %v", err)
	}
	lose.Store(true)
	if a, err := k.append("ann", client.AppendOptions{If: client.IfVersion(client.VersionAt(1)), ID: "x"}, "lose me too"); err != nil || !a.Duplicate {
		t.Errorf("with an ID: %+v, %v", a, err)
	}
	if _, values := k.read("ann", client.KeyQuery{}); !slices.Equal(values, []string{"first", "lose me", "lose me too"}) {
		t.Errorf("the history is %q", values)
	}
}

// Writers raise one counter while its leader is killed.
func TestClientCountsThroughAFailover(t *testing.T) {
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3)
	k := newKeyClient(t, cluster.Client(t), "java")
	const writers, each = 3, 10
	var all sync.WaitGroup
	halfway := make(chan struct{})
	reached := sync.OnceFunc(func() { close(halfway) })
	for w := range writers {
		all.Go(func() {
			defer reached()
			for i := 0; i < each; {
				h, err := k.ReadKey(t.Context(), "t", []byte("n"), client.KeyQuery{})
				if err == nil {
					_, err = k.append("n", client.AppendOptions{If: client.IfVersion(h.Version), ID: fmt.Sprint(w, i)}, strconv.Itoa(len(h.Records)))
				}
				if errors.As(err, new(*client.ConflictError)) {
					continue
				} else if err != nil {
					t.Error(err)
					return
				}
				if i++; i == each/2 {
					reached()
				}
			}
		})
	}
	<-halfway
	cluster.Kill(t, cluster.Leader("t", client.PartitionOf([]byte("n"), 3)))
	all.Wait()
	_, values := k.read("n", client.KeyQuery{})
	for i, v := range values {
		if v != strconv.Itoa(i) {
			t.Fatalf("the counter went %q", values)
		}
	}
	if len(values) != writers*each {
		t.Errorf("the counter has %d records", len(values))
	}
}

func TestProduceFollowsTheTopicsPartitioner(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 12))
	c, admin := b.Client(t), b.Client(t)
	produce := func(c *client.Client) (int32, error) {
		r := &client.Record{Topic: "t", Key: []byte("ben")} // each partitioner has another partition for it
		err := c.ProduceSync(t.Context(), r)
		return r.Partition, err
	}
	for _, c := range []*client.Client{c, admin} {
		if _, err := produce(c); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range []batch.Partitioner{batch.Librdkafka, batch.Sarama} {
		if _, err := admin.AlterTopic(t.Context(), "t", map[string]string{"key.index": p.String()}, nil); err != nil {
			t.Fatal(err)
		}
		if _, err := produce(c); err != nil && !errors.Is(err, client.CodeInvalidBatch) {
			t.Fatalf("the first record after the change to %v: %v", p, err)
		}
		for name, c := range map[string]*client.Client{"running": c, "altering": admin, "new": b.Client(t)} {
			if got, err := produce(c); err != nil || got != p.Partition([]byte("ben"), 12) {
				t.Errorf("%v, the %s client: partition %d, %v", p, name, got, err)
			}
		}
	}
	if _, err := produce(b.Client(t, client.WithPartitioner(client.PartitionOf))); !errors.Is(err, client.CodeInvalidBatch) {
		t.Errorf("with the user's partitioner: %v", err)
	}
	if _, _, err := c.ReadNewest(t.Context(), "t", []byte("absent")); !errors.Is(err, client.CodeMisplacedKeys) {
		t.Errorf("a key that may be misplaced: %v", err)
	}
	if found, err := c.Lookup(t.Context(), "t", []byte("ben")); err != nil || len(found) != 3 {
		t.Errorf("a lookup of a misplaced key: %d partitions, %v", len(found), err)
	}
}

// meteredConn counts the bytes that it receives.
type meteredConn struct {
	net.Conn
	received *atomic.Int64
}

func (c meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

func TestLookupUsesTheIndex(t *testing.T) {
	t.Parallel()
	b, received := troupetest.Start(t), new(atomic.Int64)
	k := keyClient{b.Client(t, client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return meteredConn{conn, received}, err
	})), t}
	_, err := k.CreateTopic(t.Context(), "t", 1, map[string]string{"key.index": "java", "cleanup.policy": "compact"})
	k.check(err)
	const large = 200_000
	for key, value := range map[string]string{"ann": "new", "large": strings.Repeat("x", large)} {
		_, err := k.append(key, client.AppendOptions{}, "old", value)
		k.check(err)
	}
	k.check(b.Compact(t.Context(), "t"))
	k.read("ann", client.KeyQuery{}) // waits for the index
	found, err := k.Lookup(t.Context(), "t", []byte("ann"))
	missing, missingErr := k.Lookup(t.Context(), "t", []byte("bob"))
	if k.check(errors.Join(err, missingErr)); len(found) != 1 || string(found[0].Value) != "new" || len(missing) != 0 || received.Load() > large {
		t.Errorf("found %v and %v, with %d bytes", found, missing, received.Load())
	}
}

func TestClientVersionBelongsToItsPartition(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t).Client(t)
	_, err := c.CreateTopic(t.Context(), "t", 6, map[string]string{"key.index": "java"})
	record := &client.Record{Value: []byte("v")}
	ann, annErr := c.AppendKey(t.Context(), "t", []byte("ann"), client.AppendOptions{}, record)
	carl, carlErr := c.AppendKey(t.Context(), "t", []byte("carl"), client.AppendOptions{}, record)
	if err := errors.Join(err, annErr, carlErr); err != nil || ann.Version.Offset() != carl.Version.Offset() {
		t.Fatalf("got %v and %v, %v", ann, carl, err)
	}
	if _, err := c.AppendKey(t.Context(), "t", []byte("carl"), ifVersion(ann.Version), record); !errors.As(err, new(*client.ConflictError)) {
		t.Errorf("an append with the version of another key: %v", err)
	}
	_, err = c.AppendKey(t.Context(), "t", []byte("carl"), client.AppendOptions{If: client.IfNew()}, record)
	conflict, ok := errors.AsType[*client.ConflictError](err)
	if !ok {
		t.Fatalf("an append to a key that exists: %v", err)
	}
	if _, err := c.AppendKey(t.Context(), "t", []byte("carl"), ifVersion(conflict.Current), record); err != nil {
		t.Errorf("an append with the version of a conflict: %v", err)
	}
}
