package backup

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// rejects checks that a dry run and a real run both fail, and that neither changes the cluster.
func rejects(t *testing.T, c *client.Client, dir string, m *Manifest, o RestoreOptions, want string) {
	t.Helper()
	before := must(c.ExportMetadata(t.Context(), false))
	o.Observer = silent{}
	for _, o.DryRun = range []bool{true, false} {
		_, err := must(Open(dir)).Restore(t.Context(), c, m, o)
		wantError(t, err, want)
		if diff := cmp.Diff(before, must(c.ExportMetadata(t.Context(), false))); diff != "" {
			t.Fatalf("the restore changed the cluster (-before +after):\n%s", diff)
		}
	}
}

// join starts a member of a group.
func join(t *testing.T, broker *troupetest.Broker, group, topic string) *client.Group {
	c := broker.Client(t)
	produce(t, c, topic, 0, 1)
	member := must(c.Group(t.Context(), group, []string{topic}, client.GroupFrom(client.FromStart()),
		client.GroupManualCommit()))
	check(member.Poll(t.Context()).Err())
	return member
}

func TestRestoreChecksBeforeItChangesAnything(t *testing.T) {
	from, dir := source(t, 1)
	ctx := t.Context()
	must(from.CreateTopic(ctx, "u", 2, nil))
	must(from.RevokeCertificates(ctx, []client.Revocation{{User: "ben", IssuedBefore: 1700000000000}}))
	create(t, from, dir)
	broker := troupetest.Start(t, troupetest.WithTopic("other", 1))
	to := broker.Client(t)
	defer join(t, broker, "busy", "other").Close()
	must(to.CreateQueue(ctx, "mail", []string{"other"}, nil))

	offsets, positions := []GroupOffset{{Topic: "t"}}, []QueueTopic{{"t", make([]QueuePosition, 1)}}
	for want, edit := range map[string]func(*Manifest){
		"use --replicas":      func(m *Manifest) { m.Topics[1].Settings = settings{"replicas": "3"} },
		"no.such.setting":     func(m *Manifest) { m.Topics[1].Settings = settings{"no.such.setting": "1"} },
		"no.such.group.value": func(m *Manifest) { m.Groups = []Group{{"g", settings{"no.such.group.value": "1"}, nil}} },
		"INVALID_RULE":        func(m *Manifest) { m.ACLs = []ACL{{User: "ann", Operation: "fly", Resource: "topic"}} },
		"INVALID_PARTITIONS":  func(m *Manifest) { m.Topics[1].Partitions = make([]Partition, 1<<17) },
		"its own dead-letter topic": func(m *Manifest) {
			m.Groups = []Group{{"q", settings{"errors.deadletterqueue.topic.name": "t"}, nil}}
			m.Queues = []Queue{{Name: "q", Topics: positions}}
		},
		"10000": func(m *Manifest) {
			for i := range 10_001 {
				m.ACLs = append(m.ACLs, ACL{User: "ann", Host: "*", Operation: "read", Resource: "topic", Name: strconv.Itoa(i)})
			}
		},
		"queues; delete some": func(m *Manifest) {
			for i := range 10_001 {
				m.Queues = append(m.Queues, Queue{Name: strconv.Itoa(i), Topics: positions})
			}
		},
		"stop its consumers":   func(m *Manifest) { m.Groups = []Group{{Name: "busy", Offsets: offsets}} },
		"a queue has that":     func(m *Manifest) { m.Groups = []Group{{Name: "mail", Offsets: offsets}} },
		"a consumer group has": func(m *Manifest) { m.Queues = []Queue{{Name: "busy", Topics: positions}} },
	} {
		m := must(must(Open(dir)).Manifest(0))
		edit(m)
		rejects(t, to, dir, m, RestoreOptions{}, want)
	}
}

func TestDryRunVerifiesRestoredTopics(t *testing.T) {
	from, dir := source(t, 1)
	m, _ := create(t, from, dir)
	to, _ := restoreNew(t, dir, m)
	segment := must(filepath.Glob(dir + "/topics/*/0/*.log"))[0]
	check(os.Truncate(segment, 20))
	_, err := restore(t.Context(), to, dir, RestoreOptions{DryRun: true})
	wantError(t, err, segment)
}

func TestSelectionThatMatchesNothing(t *testing.T) {
	from, dir := source(t, 1)
	r, typo := new(recorder), Selection{Exclude: []string{"typo"}}
	m := must(Create(t.Context(), from, dir, CreateOptions{Observer: r, Selection: typo}))
	to := troupetest.Start(t).Client(t)
	must(restore(t.Context(), to, dir, RestoreOptions{Observer: r, Selection: typo, DryRun: true}))
	if !r.warned(`"typo" matches no topic in the cluster`) || !r.warned(`"typo" matches no topic in the backup`) {
		t.Errorf("warnings: %q", r.warnings)
	}
	both := Selection{Topics: []string{"t"}, Exclude: []string{"t"}}
	_, err := Create(t.Context(), from, dir, CreateOptions{Observer: r, Selection: both})
	wantError(t, err, "leaves out every topic")
	rejects(t, to, dir, m, RestoreOptions{Selection: both}, "leaves out every topic")

	must(from.RestoreTopic(t.Context(), client.ExportedTopic{Topic: "loading", Partitions: 1, Backup: 1}))
	_, err = Create(t.Context(), from, dir, CreateOptions{Observer: r, Selection: Selection{Topics: []string{"loading"}}})
	wantError(t, err, "is being restored")
}

func TestEarlierBackupIsNotAnUnfinishedOne(t *testing.T) {
	c, dir := source(t, 1)
	must(c.CreateTopic(t.Context(), "u", 1, nil))
	produce(t, c, "u", 0, 1)
	create(t, c, dir)
	m := must(Create(t.Context(), c, dir, CreateOptions{Observer: silent{}, Selection: Selection{Topics: []string{"t"}}}))
	if must(Open(dir)).HasNewerRecords(m) {
		t.Error("the files of backup 1 count as newer than backup 2")
	}
}

func TestRestoreUnderAnotherName(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	broker := troupetest.Start(t, troupetest.WithTopic("t", 1), troupetest.WithTopic("u", 1))
	c := broker.Client(t)
	produce(t, c, "t", 0, 2)
	for _, group := range []string{"idle", "busy"} {
		must(c.SetGroupOffsets(ctx, group, map[string]map[int32]id.Offset{"t": {0: 7}}))
	}
	must(c.CreateQueue(ctx, "mail", []string{"t"}, nil))
	check(c.PutRules(ctx, []client.Rule{{User: "ben", Host: "*", Deny: true, Operation: "read", Resource: "topic", Name: "t"}}))
	m, _ := create(t, c, dir)
	want := contents(t, c, "t")
	check(c.DeleteTopic(ctx, "t"))
	must(c.CreateTopic(ctx, "t", 1, nil))
	defer join(t, broker, "busy", "t").Close()
	successor := contents(t, c, "t")

	as := func(topic, name string) RestoreOptions {
		return RestoreOptions{Selection: Selection{Topics: []string{topic}}, As: name}
	}
	rejects(t, c, dir, m, as("t", ""), "exist in the cluster: t;")
	rejects(t, c, dir, m, as("t", "no spaces"), "no spaces")
	rejects(t, c, dir, m, as("t", "__transactions"), "reserved")
	rejects(t, c, dir, m, RestoreOptions{As: "old"}, "exactly one --topic")

	o, r := as("t", "old"), new(recorder)
	o.Observer = r
	done := must(restore(ctx, c, dir, o))
	if !cmp.Equal(want[1:], contents(t, c, "old")[1:]) || !cmp.Equal(successor, contents(t, c, "t")) {
		t.Errorf("restored %q beside %q", contents(t, c, "old"), contents(t, c, "t"))
	}
	if got := offsetsOf(t, c, "idle"); !slices.Equal(got, []string{`old/0 7 ""`}) || offsetsOf(t, c, "busy") != nil {
		t.Errorf("offsets: %q and %q", got, offsetsOf(t, c, "busy"))
	}
	if !r.warned("they are 7 in partition 0") || !r.warned(`queue "mail" is not restored`) ||
		done.Groups != 1 || done.Queues != 0 || slices.Contains(must(c.DescribeQueue(ctx, "mail")).Topics, "old") {
		t.Errorf("restored %+v, with warnings %q", done, r.warnings)
	}
	if !slices.ContainsFunc(must(c.ListRules(ctx)), func(r client.Rule) bool { return r.Deny && r.Name == "old" }) {
		t.Error("the deny ACL was not copied")
	}
	if again := must(restore(ctx, c, dir, o)); !slices.Equal(again.Finished, []string{"old"}) {
		t.Errorf("a second run returned %+v", again)
	}
	rejects(t, c, dir, m, as("u", "old"), "exist in the cluster: old")
}

func TestACLsOfARenamedTopic(t *testing.T) {
	acl := func(user string, deny bool, name string) ACL {
		return ACL{User: user, Deny: deny, Resource: "topic", Name: name}
	}
	m := &Manifest{Cluster: id.Cluster(7).String(), Users: []User{{Name: "gone"}}, ACLs: []ACL{
		acl("ann", false, "t"), acl("gone", false, "t"), acl("ben", true, "t"), acl("cat", false, "old"),
	}}
	current := []protocol.Rule{protocol.Rule(acl("dan", true, "t")), protocol.Rule(acl("eve", false, "t"))}
	for cluster, want := range map[id.Cluster]string{7: "dan old eve old ", 8: "dan old ben old ann old "} {
		r := restoration{
			RestoreOptions: RestoreOptions{Selection: Selection{Topics: []string{"t"}}, As: "old"}, originalName: "t",
			manifest: m, target: &protocol.ExportMetadataResponse{Cluster: cluster, Rules: current},
			topics: []Topic{{Name: "old"}},
		}
		got := ""
		for _, a := range r.acls() {
			got += a.User + " " + a.Name + " "
		}
		if got != want {
			t.Errorf("cluster %v: got %q, want %q", cluster, got, want)
		}
	}
}

func TestBatchesAreCheckedAgainstTheBrokersLimits(t *testing.T) {
	c, dir := source(t, 1)
	m, _ := create(t, c, dir)
	for want, lower := range map[string]func(*batch.Limits){
		"gateway.batch_bytes": func(l *batch.Limits) { l.Bytes = 100 },
		"would reject":        func(l *batch.Limits) { l.Records = 5 },
	} {
		r := &restoration{client: c, dir: must(Open(dir)), manifest: m, topics: m.Topics}
		r.Observer = silent{}
		check(r.checkCapacity(t.Context()))
		fromHello := r.limits
		r.limits = batch.Limits{}
		check(r.checkCatalog(t.Context(), new(protocol.CheckRestoreRequest)))
		if r.limits != fromHello {
			t.Errorf("CheckRestore reports the limits %+v, and Hello %+v", r.limits, fromHello)
		}
		check(r.checkFiles(t.Context()))
		lower(&r.limits)
		wantError(t, r.checkFiles(t.Context()), want)
	}
}

func TestRestoreChecksPermissionsUnderTheRestoredACLs(t *testing.T) {
	from, dir := source(t, 1)
	must(from.SetGroupOffsets(t.Context(), "g", map[string]map[int32]id.Offset{"t": {0: 5}}))
	m, _ := create(t, from, dir)
	m.ACLs = []ACL{{User: "ann", Host: "*", Deny: true, Operation: "read", Resource: "group", Name: "g"}}
	broker := troupetest.Start(t, troupetest.WithUser("ann", "a long test password", "all"))
	ann := broker.Client(t, client.WithLogin("ann", "a long test password"))
	rejects(t, ann, dir, m, RestoreOptions{}, "NOT_AUTHORIZED")
	m.ACLs = nil
	must(must(Open(dir)).Restore(t.Context(), ann, m, RestoreOptions{Observer: silent{}}))
}

// olderBroker is a connection that gives one API a number that the broker does not know.
type olderBroker struct {
	net.Conn
	lacks protocol.API
}

func (c olderBroker) Write(b []byte) (int, error) {
	// A frame begins with four bytes of length, the header of an array of four, and the API number.
	if len(b) > 5 && b[4] == 0x94 && protocol.API(b[5]) == c.lacks {
		b = slices.Clone(b)
		b[5] = 0x7f
	}
	return c.Conn.Write(b)
}

func TestRestoreRefusesABrokerThatCannotCheckIt(t *testing.T) {
	from, dir := source(t, 1)
	create(t, from, dir)
	to := troupetest.Start(t).Client(t, client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return olderBroker{conn, protocol.APICheckRestore}, err
	}))
	m := must(must(Open(dir)).Manifest(0))
	rejects(t, to, dir, m, RestoreOptions{}, "UNKNOWN_API")
}

func TestMetadataTooLargeForCheckRestore(t *testing.T) {
	observer := new(recorder)
	r := &restoration{client: troupetest.Start(t).Client(t)}
	r.Observer = observer
	check(r.checkCatalog(t.Context(), &protocol.CheckRestoreRequest{Trimmed: make([]string, protocol.MaxElements)}))
	if !observer.warned("too large") || r.limits.Bytes == 0 {
		t.Errorf("limits %+v, with warnings %q", r.limits, observer.warnings)
	}
}
