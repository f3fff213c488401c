package exchange

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/internal/extended"
)

// Calls of an optional interface bypass the audit log, so there must be no new one.
func TestOptionalInterfacesAreTheReleasedOnes(t *testing.T) {
	released := []string{
		"BrokerLister", "ClientReporter", "Demoter", "DrainChecker", "FollowerRouter", "GuardedRouter", "Placer",
		"RecoveryPlanner", "Registry", "SchemaStore", "TierAdmin", "Undeleter", "Watcher",
	}
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if e, ok := node.(*ast.IndexExpr); ok && types.ExprString(e.X) == "optional" {
				found = append(found, types.ExprString(e.Index))
			}
		}
	}
	slices.Sort(found)
	if diff := cmp.Diff(released, slices.Compact(found)); diff != "" {
		t.Errorf("add new requests to extended.Broker (-released +found):\n%s", diff)
	}
}

func TestAuditedImplementsEachExtendedRequestItself(t *testing.T) {
	for field := range reflect.TypeFor[audited]().Fields() {
		for method := range reflect.TypeFor[extended.Broker]().Methods() {
			if _, promoted := field.Type.MethodByName(method.Name); promoted && field.Anonymous {
				t.Errorf("%s would reach the embedded %s without an audit event", method.Name, field.Name)
			}
		}
	}
}
