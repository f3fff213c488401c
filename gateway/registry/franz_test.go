package registry_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// result is what a call of franz-go's client has returned.
type result[T any] struct {
	value T
	err   error
}

func call[T any](value T, err error) result[T] { return result[T]{value, err} }

func (r result[T]) must(t *testing.T) T {
	t.Helper()
	if r.err != nil {
		t.Fatal(r.err)
	}
	return r.value
}

func (r result[T]) is(t *testing.T, want T) {
	t.Helper()
	if diff := cmp.Diff(want, r.must(t)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func (r result[T]) fails(t *testing.T, want *sr.Error) {
	t.Helper()
	if got := (*sr.ResponseError)(nil); !errors.As(r.err, &got) || got.ErrorCode != want.Code {
		t.Errorf("got %v, want %s", r.err, want.Name)
	}
}

func startFranz(t *testing.T) *sr.Client {
	b := troupetest.Start(t, troupetest.WithUser("ann", "secret", "all"))
	return call(sr.NewClient(sr.URLs(b.RegistryURL()), sr.BasicAuth("ann", "secret"))).must(t)
}

// The next two tests use every method of sr.Client that sends a request, except DeleteContext.
func TestFranzSchemas(t *testing.T) {
	cl, ctx := startFranz(t), t.Context()
	call(cl.SupportedTypes(ctx)).is(t, []sr.SchemaType{sr.TypeAvro, sr.TypeProtobuf, sr.TypeJSON})
	call(cl.Contexts(ctx)).is(t, []string{"."})
	for _, c := range []struct {
		kind                             sr.SchemaType
		name, inner, outer, incompatible string
	}{
		{sr.TypeAvro, "A", `{"type":"enum","name":"A","symbols":["X"]}`, `{"type":"array","items":"A"}`, `"int"`},
		{sr.TypeJSON, "a.json", `{"type":"string"}`, `{"type":"array","items":{"$ref":"a.json"}}`, `{"type":"integer"}`},
		{sr.TypeProtobuf, "a.proto", `syntax = "proto3"; message A {}`,
			`syntax = "proto3"; import "a.proto"; message B { A a = 1; }`, `syntax = "proto3"; message B { int32 a = 1; }`},
	} {
		inner := call(cl.CreateSchema(ctx, "in/ner", sr.Schema{Type: c.kind, Schema: c.inner})).must(t)
		schema := sr.Schema{
			Type: c.kind, Schema: c.outer,
			References:     []sr.SchemaReference{{Name: c.name, Subject: inner.Subject, Version: inner.Version}},
			SchemaMetadata: &sr.SchemaMetadata{Properties: map[string]string{"owner": "ann"}},
			SchemaRuleSet:  &sr.SchemaRuleSet{DomainRules: []sr.SchemaRule{{Name: "check", Type: "CEL", Mode: sr.SchemaRuleModeWrite, Expr: "true"}}},
		}
		outer := call(cl.CreateSchema(ctx, "outer", schema)).must(t)
		want := schema
		want.Schema = outer.Schema.Schema // the registry's rendering
		call(cl.SchemaByID(ctx, outer.ID)).is(t, want)
		call(cl.RegisterSchema(ctx, "outer", schema, -1, -1)).is(t, outer.ID)
		call(cl.LookupSchema(ctx, "outer", schema)).is(t, outer)
		checkFranzReads(t, cl, inner, outer)

		bad := sr.Schema{Type: c.kind, Schema: c.incompatible}
		for _, version := range []int{outer.Version, -1, -2} {
			got := call(cl.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), "outer", version, bad)).must(t)
			if got.Is || len(got.Messages) == 0 {
				t.Errorf("%v: version %d: got %+v, want incompatible", c.kind, version, got)
			}
		}
		call(cl.CreateSchema(ctx, "outer", bad)).fails(t, sr.ErrIncompatibleSchema)
		call(cl.DeleteSubject(ctx, "in/ner", sr.SoftDelete)).fails(t, sr.ErrReferenceExists)
		for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
			call(0, cl.DeleteSchema(ctx, "outer", outer.Version, how)).must(t)
			call(cl.DeleteSubject(ctx, "in/ner", how)).is(t, []int{inner.Version})
		}
		call(cl.SchemaByID(ctx, outer.ID)).fails(t, sr.ErrSchemaNotFound)
	}
}

func checkFranzReads(t *testing.T, cl *sr.Client, inner, outer sr.SubjectSchema) {
	ctx, only := t.Context(), []sr.SubjectSchema{outer}
	call(cl.Subjects(ctx)).is(t, []string{"in/ner", "outer"})
	call(cl.AllSchemas(ctx)).is(t, []sr.SubjectSchema{inner, outer})
	call(cl.Schemas(ctx, "outer")).is(t, only)
	call(cl.SubjectVersions(ctx, "outer")).is(t, []int{outer.Version})
	call(cl.SchemaByVersion(ctx, "outer", -1)).is(t, outer)
	call(cl.SchemaTextByVersion(ctx, "outer", outer.Version)).is(t, outer.Schema.Schema)
	call(cl.SchemaTextByID(ctx, outer.ID)).is(t, outer.Schema.Schema)
	call(cl.SchemaByGUID(ctx, outer.GUID)).is(t, sr.SubjectSchema{ID: outer.ID, GUID: outer.GUID, Schema: outer.Schema})
	call(cl.SchemaIDsByGUID(ctx, outer.GUID)).is(t, []sr.ContextID{{Context: ".", ID: outer.ID}})
	call(cl.SubjectsByID(ctx, outer.ID)).is(t, []string{"outer"})
	call(cl.SchemaVersionsByID(ctx, outer.ID)).is(t, []sr.SubjectVersion{{Subject: "outer", Version: outer.Version}})
	call(cl.SchemaUsagesByID(ctx, outer.ID)).is(t, only)
	call(cl.SchemaReferences(ctx, inner.Subject, inner.Version)).is(t, only)
}

func TestFranzSettings(t *testing.T) {
	cl, ctx := startFranz(t), t.Context()
	level := func(r []sr.CompatibilityResult) result[sr.CompatibilityLevel] { return call(r[0].Level, r[0].Err) }
	mode := func(r []sr.ModeResult) result[sr.Mode] { return call(r[0].Mode, r[0].Err) }
	for _, subject := range []string{sr.GlobalSubject, "s"} {
		level(cl.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject)).is(t, sr.CompatFull)
		level(cl.Compatibility(ctx, subject)).is(t, sr.CompatFull)
		level(cl.ResetCompatibility(ctx, subject)).is(t, sr.CompatFull)
		level(cl.Compatibility(sr.WithParams(ctx, sr.DefaultToGlobal), subject)).is(t, sr.CompatBackward)

		mode(cl.SetMode(sr.WithParams(ctx, sr.Force), sr.ModeImport, subject)).is(t, sr.ModeImport)
		mode(cl.Mode(ctx, subject)).is(t, sr.ModeImport)
		got := call(cl.CreateSchemaWithIDAndVersion(ctx, "s", sr.Schema{Schema: `"int"`}, 40, 7)).must(t)
		if got.ID != 40 || got.Version != 7 {
			t.Errorf("imported %+v", got)
		}
		mode(cl.ResetMode(ctx, subject)).is(t, sr.ModeImport)
		mode(cl.Mode(sr.WithParams(ctx, sr.DefaultToGlobal), subject)).is(t, sr.ModeReadWrite)
	}
	level(cl.Compatibility(ctx, "s")).fails(t, sr.ErrSubjectLevelCompatibilityNotConfigured)
	mode(cl.Mode(ctx, "s")).fails(t, sr.ErrSubjectLevelModeNotConfigured)
}

func TestKafkaClientsDoNotSeeSubjectACLs(t *testing.T) {
	b, ctx := troupetest.Start(t), t.Context()
	native := b.Client(t)
	call(0, native.PutRules(ctx, call(client.ParseRules("ann", "read topic:t subject:s")).must(t))).must(t)
	kafka := call(kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()))).must(t)
	defer kafka.Close()

	const anything = 1
	describe := &kmsg.DescribeACLsRequest{
		ResourceType: anything, ResourcePatternType: anything, Operation: anything, PermissionType: anything,
	}
	if got := call(describe.RequestWith(ctx, kafka)).must(t).Resources; len(got) != 1 || got[0].ResourceName != "t" {
		t.Errorf("DescribeAcls lists %+v", got)
	}
	remove := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{
		{ResourceType: anything, ResourcePatternType: anything, Operation: anything, PermissionType: anything},
	}}
	call(remove.RequestWith(ctx, kafka)).must(t)
	if left := call(native.ListRules(ctx)).must(t); len(left) != 1 || left[0].Resource != "subject" {
		t.Errorf("DeleteAcls left %+v", left)
	}
}
