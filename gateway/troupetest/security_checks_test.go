package troupetest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestAdministratorCannotLockItselfOut(t *testing.T) {
	const password = "a long test password"
	b := troupetest.Start(t, troupetest.WithTLS(), troupetest.WithUser("ann", password, "all"),
		troupetest.WithUser("ben", password, "all"))
	ctx, ann := t.Context(), b.Client(t, client.WithLogin("ann", password))
	onCluster := func(user, operation string, deny bool) []client.Rule {
		return []client.Rule{{User: user, Operation: operation, Resource: "cluster", Deny: deny}}
	}
	before := b.Inside().Catalog().Security
	for what, err := range map[string]error{
		"remove the own ACL": ann.DeleteRules(ctx, onCluster("ann", "all", false)),
		"deny all users":     ann.PutRules(ctx, onCluster("*", "all", true)),
		"deny alter":         ann.PutRules(ctx, onCluster("ann", "alter", true)),
		"deny describe":      ann.PutRules(ctx, onCluster("ann", "describe", true)),
		"delete the user":    ann.DeleteUser(ctx, "ann"),
		"delete its keys":    ann.DeleteUser(ctx, "ann", client.ScramSHA256, client.ScramSHA512),
	} {
		if err == nil || !strings.Contains(err.Error(), "would lock you out") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if b.Inside().Catalog().Security != before {
		t.Error("a refused request has changed users or ACLs")
	}
	if err := errors.Join(
		ann.PutRules(ctx, onCluster("ann", "alter", false)), ann.DeleteRules(ctx, onCluster("ann", "all", false)),
		ann.DeleteUser(ctx, "ben"), b.Client(t).DeleteUser(ctx, "ann"),
	); err != nil {
		t.Errorf("changes that leave their author in charge: %v", err)
	}
}

func TestEntriesWithoutEffectAreRefusedOnBothPorts(t *testing.T) {
	b := troupetest.Start(t)
	ctx, c, l := t.Context(), b.Client(t), dialKafka(t, b)
	before := b.Inside().Catalog().Security
	deny := func(r client.Rule) kmsg.CreateACLsRequestCreation {
		one := kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: r.Name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + r.User, Host: r.Host, Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeDeny,
		}
		if r.Prefixed {
			one.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
		}
		return one
	}
	create := func(all ...kmsg.CreateACLsRequestCreation) int16 {
		return l.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: all}).(*kmsg.CreateACLsResponse).Results[0].ErrorCode
	}
	useless := []client.Rule{
		{User: "ann", Host: "*", Name: "pay,audit"}, {User: "ann", Host: "*", Name: "*", Prefixed: true},
		{User: "ann", Host: "10.0.0.256", Name: "pay"}, {User: "User:ann", Host: "*", Name: "pay"},
	}
	for i := range useless {
		r := &useless[i]
		r.Deny, r.Operation, r.Resource = true, "read", "topic"
		if err, code := c.PutRules(ctx, useless[i:i+1]), create(deny(*r)); !errors.Is(err, client.CodeInvalidRule) || code != kerr.InvalidRequest.Code {
			t.Errorf("%+v: %v, and Kafka's code %d", *r, err, code)
		}
	}

	// The lockout is in the second command of the request, and the first must not be applied either.
	var many []kmsg.CreateACLsRequestCreation
	for i := range 1001 {
		many = append(many, deny(client.Rule{User: "*", Host: "*", Name: fmt.Sprint("t", i)}))
	}
	last := &many[1000]
	last.ResourceType, last.ResourceName, last.Operation = kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationAll
	if code := create(many...); code != kerr.InvalidRequest.Code {
		t.Errorf("a lockout returned Kafka's code %d", code)
	}

	rate := map[string]float64{"producer_byte_rate": 1000}
	for _, e := range []client.QuotaEntity{{User: "*"}, {ClientID: "*"}, {User: "<default>"}} {
		if err := c.AlterQuotas(ctx, client.QuotaChange{Entity: e, Set: rate}); !errors.Is(err, client.CodeInvalidQuota) {
			t.Errorf("quota for %+v: %v", e, err)
		}
		if err := c.AlterQuotas(ctx, client.QuotaChange{Entity: e, Unset: []string{"producer_byte_rate"}}); err != nil {
			t.Errorf("removing the quota of %+v: %v", e, err)
		}
	}
	quota := l.roundTrip(&kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("*")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
	}}}).(*kmsg.AlterClientQuotasResponse)
	user := l.roundTrip(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "User:ann", Mechanism: 1, Iterations: 4096, Salt: make([]byte, 16), SaltedPassword: make([]byte, 32)},
	}}).(*kmsg.AlterUserSCRAMCredentialsResponse)
	if quota.Entries[0].ErrorCode == 0 || user.Results[0].ErrorCode == 0 || b.Inside().Catalog().Security != before {
		t.Errorf("got %+v and %+v, want errors and no change", quota.Entries, user.Results)
	}

	// A backup or a source cluster may have such ACLs.
	if err := c.RestoreRules(ctx, useless); err != nil {
		t.Fatal(err)
	}
	if got, err := c.ListRules(ctx); err != nil || !slices.Contains(got, useless[0]) || c.DeleteRules(ctx, useless) != nil {
		t.Errorf("restored %v, %v", got, err)
	}
}
