package migrate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// createACL adds an ACL for the topic orders in the source.
func (f *fixture) createACL(permission kmsg.ACLPermissionType, host string, operation kmsg.ACLOperation) {
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "orders", Principal: anyPrincipal, Host: host,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: operation, PermissionType: permission,
	}}
	f.ok(req.RequestWith(f.ctx, f.producer))
}

// expectRefusal requires that a cut-over fails without setting its fence.
func (f *fixture) expectRefusal(want string) {
	f.Helper()
	f.expectError(f.cutOverWith(CutoverOptions{Fence: true, AcceptGaps: true}), want)
	if fenced, _, err := f.Source.describeFence(f.ctx, "orders"); fenced || err != nil {
		f.Fatalf("fenced: %v, %v", fenced, err)
	}
}

func TestPlanAndCutoverFindObstaclesBeforeTheFence(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	long := strings.Repeat("g", 256)
	f.commitInSource(long, "orders", 0, "")
	plan := f.planned()
	f.expectLine(plan.Warnings, "would lock out their readers")
	f.expectLine(plan.Problems, long)
	f.expectLine(plan.NotCopied, "Flink savepoint")
	f.must(f.copyOnce(RunOptions{}))
	f.expectRefusal("would lock out their readers")
	f.createACL(kmsg.ACLPermissionTypeAllow, anyHost, kmsg.ACLOperationRead)
	f.expectLine(f.verified().Problems, `allow read "topic:orders" is not copied yet`)
	f.expectRefusal(long)
	f.Selection.ExcludeGroups = []string{long}
	f.createACL(kmsg.ACLPermissionTypeDeny, "10.0.0.0/8", kmsg.ACLOperationRead)
	f.expect(fmt.Sprint(f.planned().Problems), "[]")
	f.createACL(kmsg.ACLPermissionTypeDeny, "app.example", kmsg.ACLOperationRead)
	f.expectLine(f.planned().Problems, "app.example")
	f.expectRefusal("--accept-dropped-denials")
	f.must(f.cutOverWith(CutoverOptions{Fence: true, AcceptDroppedDenials: true}))
	f.expectLine([]string{fmt.Sprint(f.Target.ListRules(f.ctx))}, "10.0.0.0/8")
}

func TestGroupThatTheUserMayNotDescribeIsListed(t *testing.T) {
	f := newFixture(t)
	f.createTopic("orders", 1)
	f.commitInSource("theirs", "orders", 0, "")
	f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.GroupAuthorizationFailed, Count: -1})
	f.expectLine(f.planned().NotCopied, `["theirs"]`)
	f.must(f.copyOnce(RunOptions{}))
	f.must(f.cutOverWith(CutoverOptions{}))
}

func TestPlanFindsDenialsThatBindTheMigration(t *testing.T) {
	for _, operation := range []kmsg.ACLOperation{kmsg.ACLOperationDelete, kmsg.ACLOperationAlterConfigs} {
		f, target := newFixture(t), troupetest.Start(t, troupetest.WithUser("ann", "a long password", "all"))
		f.createTopic("orders", 1)
		f.Target = target.Client(t, client.WithLogin("ann", "a long password"))
		f.expect(fmt.Sprint(f.planned().Problems), "[]")
		f.createACL(kmsg.ACLPermissionTypeDeny, anyHost, operation)
		f.expectLine(f.planned().Problems, "--secret-file")
		f.Target = target.Client(t)
		f.expect(fmt.Sprint(f.planned().Problems), "[]")
	}
}
