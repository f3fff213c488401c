package kafka

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// TestOrderingAndWaitingArePinned compares each API's ordering, its need for the controller, and the
// catalogs on which it waits with testdata/apis.txt. A new API needs no line there.
func TestOrderingAndWaitingArePinned(t *testing.T) {
	orderings := map[exchange.Ordering]string{
		appending: "appending", committing: "committing", reading: "reading", exclusive: "exclusive", polling: "polling",
	}
	var got []string
	describe := func(name string, a *api, r kmsg.Request) {
		if orderings[a.ordering] == "" {
			t.Errorf("%s states no ordering", name)
		}
		got = append(got, fmt.Sprintf("%s %s controller=%v waits=%s", name, orderings[a.ordering], a.needsController,
			strings.Join(catalogsThatDelay(t, a, r), ",")))
	}
	for i := range apis {
		a := &apis[i]
		r := single(a)
		describe(a.name, a, r)
		switch r := r.(type) {
		case *kmsg.InitProducerIDRequest:
			r.TransactionalID = kmsg.StringPtr("ab")
			describe(a.name+"/transactional", a, r)
		case *kmsg.FindCoordinatorRequest:
			r.CoordinatorType = transactionCoordinator
			describe(a.name+"/transactional", a, r)
		case *kmsg.ProduceRequest:
			r.TransactionID = nil
			describe(a.name+"/plain", a, r)
		}
	}
	pinned, err := os.ReadFile("testdata/apis.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(pinned)) {
		line = strings.TrimSpace(line)
		if !slices.Contains(got, line) {
			t.Errorf("no longer true: %s", line)
		}
	}
	t.Log("the table now says:\n" + strings.Join(got, "\n"))
}

// catalogsThatDelay names the catalogs on which r must wait although its connection is idle. Each one
// but "complete" lacks something: the ACLs for some resource types, or the topic.
func catalogsThatDelay(t *testing.T, a *api, r kmsg.Request) (names []string) {
	const topic, group = catalog.ResourceTopic, catalog.ResourceGroup
	const cluster, transaction = catalog.ResourceCluster, catalog.ResourceTransactionalID
	permitting := func(types ...catalog.ResourceType) aclBroker {
		var rules []catalog.Rule
		for _, of := range types {
			rules = append(rules, catalog.Rule{
				Resource: of, Pattern: catalog.PatternLiteral, Name: "*", Principal: "User:ann", Host: "*",
				Operation: catalog.OperationAll, Permission: catalog.PermissionAllow,
			})
		}
		b := newACLBroker(t, rules...)
		b.state.Level = catalog.NewestLevel
		return b
	}
	noTopic := permitting(topic, group, cluster, transaction)
	known := noTopic.state.Topic("ab").ID
	pointAtTopic(reflect.ValueOf(r), uuidOf(noTopic.state.Cluster, known))
	noTopic.state.Topics = noTopic.state.Topics.Without(known)
	for _, test := range []struct {
		name   string
		broker aclBroker
	}{
		{"complete", permitting(topic, group, cluster, transaction)},
		{"no-acls", permitting()},
		{"no-topic-acl", permitting(group, cluster, transaction)},
		{"no-group-acl", permitting(topic, cluster, transaction)},
		{"no-cluster-acl", permitting(topic, group, transaction)},
		{"no-transaction-acl", permitting(topic, group, cluster)},
		{"only-transaction-acl", permitting(transaction)},
		{"no-topic", noTopic},
	} {
		s, _, _ := newTestSession(test.broker)
		s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
		if s.mustWait(&call{session: s, api: a, version: r.GetVersion()}, r) {
			names = append(names, test.name)
		}
	}
	return names
}

// pointAtTopic sets every topic ID in a request to uuid, and every partition number to 0.
func pointAtTopic(v reflect.Value, uuid [16]byte) {
	switch v.Kind() {
	case reflect.Pointer:
		pointAtTopic(v.Elem(), uuid)
	case reflect.Slice:
		for i := range v.Len() {
			pointAtTopic(v.Index(i), uuid)
		}
	case reflect.Array:
		if v.Type() == reflect.TypeOf(uuid) {
			v.Set(reflect.ValueOf(uuid))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch f := v.Type().Field(i); {
			case f.Name == "Partition":
				v.Field(i).SetZero()
			case f.Name == "Partitions" && f.Type == reflect.TypeFor[[]int32]():
				v.Field(i).Set(reflect.ValueOf([]int32{0}))
			case f.IsExported():
				pointAtTopic(v.Field(i), uuid)
			}
		}
	}
}
