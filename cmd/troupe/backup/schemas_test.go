package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/schema/wire"
	"troupe/gateway/tools/schemaclient"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// rest sends a request such as "GET /subjects" to the registry, and expects it to succeed.
func rest(t *testing.T, c *client.Client, request, body string) string {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	status, response, err := c.CallRegistry(t.Context(), method, path, []byte(body))
	if err != nil || status != 200 {
		t.Fatalf("%s: %d %s, %v", request, status, response, err)
	}
	return string(response)
}

// register adds an Avro record with one field of a type, which is referenced if it is not "int".
func register(t *testing.T, c *client.Client, subject, name, fieldType string) *schemaclient.Version {
	s := schemaclient.Schema{
		Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":"f","type":%q}]}`, name, fieldType),
	}
	if fieldType != "int" {
		s.References = []schemaclient.Reference{{Name: fieldType, Subject: fieldType, Version: 1}}
	}
	return must(schemaclient.New(c.CallRegistry).Register(t.Context(), subject, s, false))
}

func subjectsOf(t *testing.T, c *client.Client) string {
	return strings.Join(must(schemaclient.New(c.CallRegistry).Subjects(t.Context(), true)), " ")
}

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func restoreSchemasOnly(ctx context.Context, c *client.Client, dir string) (*Restored, error) {
	return restore(ctx, c, dir, RestoreOptions{SchemasOnly: true})
}

// shop returns a broker whose registry uses every feature. Its highest ID, 8, is deleted permanently.
func shop(t *testing.T, with ...troupetest.Option) *troupetest.Broker {
	b := troupetest.Start(t, append(with, troupetest.WithTopic("orders", 1), troupetest.WithTopic("users", 1))...)
	c := b.Client(t)
	rest(t, c, "PUT /config", `{"compatibility":"NONE"}`)
	register(t, c, "zip", "zip", "int")
	register(t, c, "orders-value", "Old", "int")
	register(t, c, "orders-value", "Order", "zip")
	rest(t, c, "DELETE /subjects/orders-value/versions/1", "")
	rest(t, c, "POST /subjects/users-value/versions", `{"schemaType":"JSON","schema":"{\"title\":\"<é>\"}",
		"metadata":{"properties":{"owner":"a&b"}},"ruleSet":{"domainRules":[{"name":"r","type":"CEL","expr":"a < 1"}]}}`)
	byPrefix, byHeader := register(t, c, "prefix", "P", "int"), register(t, c, "header", "H", "int")
	register(t, c, "unused", "U", "int")
	register(t, c, "gone", "Gone", "int")
	rest(t, c, "DELETE /subjects/gone", "")
	rest(t, c, "DELETE /subjects/gone?permanent=true", "")
	rest(t, c, "PUT /config/orders-value", `{"normalize":true}`)
	rest(t, c, "PUT /config/nickname", `{"alias":"zip"}`)
	rest(t, c, "PUT /mode/zip", `{"mode":"READONLY"}`)
	header := client.Header{Key: wire.ValueHeader, Value: wire.AppendHeader(nil, must(wire.ParseGUID(byHeader.GUID)))}
	check(c.ProduceSync(t.Context(), &client.Record{Topic: "orders", Key: wire.AppendPrefix(nil, int32(byPrefix.ID))},
		&client.Record{Topic: "orders", Value: []byte{2}, Headers: []client.Header{header}}))
	return b
}

func TestSchemasSurviveARestore(t *testing.T) {
	t.Parallel()
	ctx, dir, from, to := t.Context(), t.TempDir(), shop(t).Client(t), troupetest.Start(t).Client(t)
	rest(t, from, "PUT /mode", `{"mode":"READONLY"}`)
	m := must(Create(ctx, from, dir, CreateOptions{Selection: Selection{Exclude: []string{"warns without an observer"}}}))
	wantEqual(t, []int{m.Format, m.SchemaVersions()}, []int{4, 7})

	wantEqual(t, must(restore(ctx, to, dir, RestoreOptions{DryRun: true})).SchemaVersions, 7)
	wantEqual(t, rest(t, to, "GET /troupe/export/versions", ""), `{"next_id":1}`)
	interrupted, r := interruptAt(t, "restoring", 1)
	if _, err := restore(interrupted, to, dir, RestoreOptions{Observer: r}); err == nil {
		t.Fatal("the restore was not interrupted")
	}
	r = new(recorder)
	wantEqual(t, must(restore(ctx, to, dir, RestoreOptions{Observer: r})).SchemaVersions, 0)
	if r.warned("keep") {
		t.Errorf("a resumed restore warned: %q", r.warnings)
	}
	for _, path := range []string{"/schemas?deleted=true", "/config", "/mode", "/mode/zip", "/config/orders-value",
		"/subjects/nickname/versions/1", "/troupe/export/settings"} {
		wantEqual(t, rest(t, to, "GET "+path, ""), rest(t, from, "GET "+path, ""))
	}
	wantEqual(t, register(t, to, "orders-value", "Order", "zip").ID, 3)
	rest(t, to, "DELETE /mode", "")
	wantEqual(t, register(t, to, "new", "New", "int").ID, 9)
}

func TestRestoreRefusesConflictingSchemas(t *testing.T) {
	t.Parallel()
	ctx, dir, to := t.Context(), t.TempDir(), troupetest.Start(t).Client(t)
	create(t, shop(t).Client(t), dir)
	rest(t, to, "PUT /mode/own?force=true", `{"mode":"IMPORT"}`)
	rest(t, to, "POST /subjects/own/versions", `{"id":5,"schema":"\"long\""}`)
	refuses := func(o RestoreOptions, text string) {
		t.Helper()
		before := rest(t, to, "GET /troupe/export/versions", "") + rest(t, to, "GET /troupe/export/settings", "")
		_, err := restore(ctx, to, dir, o)
		wantError(t, err, "nothing was restored: cannot restore the schemas: "+text)
		wantEqual(t, rest(t, to, "GET /troupe/export/versions", "")+rest(t, to, "GET /troupe/export/settings", ""), before)
		wantEqual(t, len(must(to.ExportMetadata(ctx, false)).Topics), 0)
	}
	refuses(RestoreOptions{}, "schema ID 5 belongs to another schema")
	refuses(RestoreOptions{Selection: Selection{Topics: []string{"orders"}}}, "schema ID 5 belongs") // found in a record
	rest(t, to, "DELETE /subjects/own", "")
	rest(t, to, "DELETE /subjects/own?permanent=true", "")
	refuses(RestoreOptions{SchemasOnly: true}, "schema ID 5 belonged to another schema")
	must(restore(ctx, to, dir, RestoreOptions{Selection: Selection{Topics: []string{"users"}}}))
	must(restore(ctx, to, dir, RestoreOptions{NoSchemas: true}))
	wantEqual(t, subjectsOf(t, to), "users-value")
}

func TestRestoreSelectsSubjects(t *testing.T) {
	t.Parallel()
	ctx, dir, from := t.Context(), t.TempDir(), shop(t).Client(t)
	deny := func(resource, name string) protocol.Rule {
		return protocol.Rule{User: "eve", Host: "*", Deny: true, Operation: "read", Resource: resource, Name: name}
	}
	check(from.PutRules(ctx, []protocol.Rule{deny("subject", "header"), deny("subject", "unused"), deny("subject", "orders-value")}))
	create(t, from, dir)
	orders := Selection{Topics: []string{"orders"}}
	for _, test := range []struct {
		options             RestoreOptions
		subjects, acls, all string
	}{
		{RestoreOptions{Selection: orders}, "header orders-value prefix zip", "header orders-value", "BACKWARD"},
		{RestoreOptions{Selection: orders, As: "old"}, "header old-value prefix zip", "header old-value", "BACKWARD"},
		{RestoreOptions{Selection: orders, SchemasOnly: true}, "header orders-value prefix zip", "", "BACKWARD"},
		{RestoreOptions{Selection: Selection{Exclude: orders.Topics}}, "header prefix unused users-value zip",
			"header orders-value unused", "NONE"},
	} {
		to := troupetest.Start(t).Client(t)
		must(restore(ctx, to, dir, test.options))
		var acls []string
		for _, rule := range must(to.ExportMetadata(ctx, false)).Rules {
			acls = append(acls, rule.Name)
		}
		slices.Sort(acls)
		wantEqual(t, []string{subjectsOf(t, to), strings.Join(acls, " "), rest(t, to, "GET /config", "")},
			[]string{test.subjects, test.acls, `{"compatibilityLevel":"` + test.all + `"}`})
	}
}

func TestLostSchemasAreRestoredBesideLiveOnes(t *testing.T) {
	t.Parallel()
	ctx, dir, c := t.Context(), t.TempDir(), shop(t).Client(t)
	create(t, c, dir)
	want := rest(t, c, "GET /subjects/users-value/versions/1", "")
	rest(t, c, "DELETE /subjects/users-value", "")
	rest(t, c, "DELETE /subjects/users-value?permanent=true", "")
	rest(t, c, "DELETE /subjects/unused", "")
	rest(t, c, "DELETE /config/orders-value", "")
	rest(t, c, "DELETE /config", "")
	r := new(recorder)
	wantEqual(t, must(restore(ctx, c, dir, RestoreOptions{SchemasOnly: true, Observer: r})).SchemaVersions, 1)
	wantEqual(t, rest(t, c, "GET /subjects/users-value/versions/1", ""), want)
	wantEqual(t, rest(t, c, "GET /subjects?deletedOnly=true", ""), `["unused"]`)
	wantEqual(t, rest(t, c, "GET /config/orders-value?defaultToGlobal=true", ""), `{"compatibilityLevel":"BACKWARD"}`)
	if !r.warned(`"orders-value"`) || !r.warned("global config") {
		t.Errorf("warnings: %q", r.warnings)
	}
}

func TestSchemasAreReadAfterTheRecords(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t, troupetest.WithTopic("t", 1)).Client(t)
	produce(t, c, "t", 0, 1)
	r := &recorder{onAdd: func(string, int64) { register(t, c, "late", "Late", "int") }}
	wantEqual(t, must(Create(t.Context(), c, t.TempDir(), CreateOptions{Observer: r})).SchemaVersions(), 1)
}

func TestSchemasNeedTheirFormat(t *testing.T) {
	t.Parallel()
	ctx, dir, from := t.Context(), t.TempDir(), troupetest.Start(t).Client(t)
	wantEqual(t, must(Create(ctx, from, t.TempDir(), CreateOptions{})).Format, 1)
	check(from.PutRules(ctx, must(client.ParseRules("ann", "read subject:s"))))
	for range 2 { // with only the ACL, and then with a schema
		wantEqual(t, must(Create(ctx, from, dir, CreateOptions{})).Format, 4)
		register(t, from, "s", "S", "int")
	}
}

func TestDeniedSubjectsAreNotOmittedSilently(t *testing.T) {
	t.Parallel()
	b := shop(t, troupetest.WithUser("ann", "password-1", "all"))
	ctx, dir, ann := t.Context(), t.TempDir(), b.Client(t, client.WithLogin("ann", "password-1"))
	deny := func(resource, name string) {
		check(b.Client(t).PutRules(ctx, []protocol.Rule{
			{User: "ann", Host: "*", Deny: true, Operation: "all", Resource: resource, Name: name},
		}))
	}
	deny("topic", "users")
	r := new(recorder)
	o := CreateOptions{NoCredentials: true, Selection: Selection{Exclude: []string{"users"}}, Observer: r}
	if m := must(Create(ctx, ann, dir, o)); m.SchemaVersions() != 6 || !r.warned(`"users-value"`) {
		t.Errorf("%d versions, warnings: %q", m.SchemaVersions(), r.warnings)
	}
	deny("subject", "zip")
	_, err := Create(ctx, ann, dir, o)
	wantError(t, err, `deny reading these subjects or their references: "orders-value", "zip"`)
	o.NoSchemas = true
	must(Create(ctx, ann, dir, o))
	if must(restore(ctx, troupetest.Start(t).Client(t), dir, RestoreOptions{Observer: r})); !r.warned("--no-schemas") {
		t.Errorf("warnings: %q", r.warnings)
	}
}

func TestVerifyAndPruneCoverSchemas(t *testing.T) {
	t.Parallel()
	ctx, dir, c := t.Context(), t.TempDir(), troupetest.Start(t).Client(t)
	register(t, c, "a", "A", "int")
	create(t, c, dir)
	register(t, c, "b", "B", "int")
	m, _ := create(t, c, dir)
	d, path := must(Open(dir)), filepath.Join(dir, schemasDir, m.Schemas.name())
	for _, damage := range []func() error{
		func() error { return os.Remove(path) },
		func() error {
			return os.WriteFile(path, []byte(strings.Replace(string(must(os.ReadFile(path))), "int", "Int", 1)), 0o600)
		},
	} {
		check(damage())
		_, pruneErr := d.Prune(1)
		_, restoreErr := restoreSchemasOnly(ctx, c, dir)
		for _, err := range []error{d.VerifyBackup(ctx, m, nil), pruneErr, restoreErr} {
			if e, ok := errors.AsType[*DamageError](err); !ok || e.Path != path {
				t.Errorf("got %v, want damage of %s", err, path)
			}
		}
		create(t, c, dir) // repairs the file
		check(d.VerifyBackup(ctx, m, nil))
	}
	wantEqual(t, must(d.Prune(1)).Files, 1)
	wantEqual(t, slices.Collect(maps.Keys(files(filepath.Dir(path)))), []string{m.Schemas.name()})
}

// schemaFile is a schema file of format 4 with every field.
const schemaFile = `{"next_id":9,"settings":[{"subject":"","config":"{\"compatibilityLevel\":\"FULL\"}","mode":"READONLY"}],` +
	`"versions":[{"subject":"a","version":2,"id":3,"deleted":true,"created":5},{"subject":"b","version":1,"id":4,"created":6}],` +
	`"schemas":{"3":{"id":3,"guid":"00000000-0000-0000-0000-000000000003",` +
	`"hash":"0303030303030303030303030303030303030303030303030303030303030303","type":"JSON","text":"{}"},` +
	`"4":{"id":4,"guid":"00000000-0000-0000-0000-000000000004",` +
	`"hash":"0404040404040404040404040404040404040404040404040404040404040404","type":"JSON","text":"true",` +
	`"references":[{"name":"n","subject":"a","version":2,"id":3}],"metadata":"{\"sensitive\":[\"s\"]}",` +
	`"rule_set":"{\"domainRules\":[{\"name\":\"r\"}]}"}}}` + "\n"

func TestSchemaFormatIsUnchanged(t *testing.T) {
	t.Parallel()
	dir, again, c := t.TempDir(), t.TempDir(), troupetest.Start(t).Client(t)
	d, hash := initialize(dir, "c1"), fmt.Sprintf("%x", sha256.Sum256([]byte(schemaFile)))
	check(os.Mkdir(filepath.Join(dir, "schemas"), 0o700))
	check(os.WriteFile(filepath.Join(dir, "schemas", hash+".json"), []byte(schemaFile), 0o600))
	manifest := fmt.Sprintf(`{"format":4,"number":1,"id":"1","schemas":{"sha256":%q,"bytes":%d,"versions":2}}`,
		hash, len(schemaFile))
	m := must(decodeManifest("m", []byte(manifest)))
	must(d.Restore(t.Context(), c, m, RestoreOptions{}))
	written, _ := create(t, c, again)
	wantEqual(t, written.Schemas, m.Schemas)
	wantEqual(t, files(again)["schemas/"+hash+".json"], schemaFile)
	_, err := decodeManifest("m", []byte(strings.Replace(manifest, hash, "../"+hash, 1)))
	wantError(t, err, "hash of the schema file is invalid")
}

func TestTenThousandSchemas(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const n = 10_000
	s := &schemaclient.Snapshot{NextID: n + 1, Schemas: map[int]*schemaclient.StoredSchema{}}
	for id := 1; id <= n; id++ {
		v := schemaclient.StoredVersion{ID: id, SubjectVersion: schemaclient.SubjectVersion{Subject: fmt.Sprint(id), Version: 1}}
		s.Schemas[id] = &schemaclient.StoredSchema{
			ID: id, GUID: fmt.Sprintf("%08d-0000-0000-0000-000000000000", id), Hash: fmt.Sprintf("%064d", id),
			Type: "JSON", Text: fmt.Sprintf(`{"title":"%1000d"}`, id),
		}
		if id%10 == 0 {
			s.Schemas[id].References = []schemaclient.StoredReference{{Name: "n", SubjectVersion: s.Versions[id-2].SubjectVersion, ID: id - 1}}
		}
		s.Versions = append(s.Versions, v)
		s.Settings = append(s.Settings, schemaclient.StoredSettings{Subject: v.Subject, Mode: "READONLY"})
	}
	dir, from, to := t.TempDir(), troupetest.Start(t).Client(t), troupetest.StartCluster(t, 3).Client(t)
	check(schemaclient.New(from.CallRegistry).Restore(t.Context(), s, false))
	began := time.Now()
	create(t, from, dir)
	saved := time.Now()
	must(restore(t.Context(), to, dir, RestoreOptions{}))
	t.Logf("backup: %v, restore into three brokers: %v", saved.Sub(began), time.Since(saved))
	got, _, err := schemaclient.New(to.CallRegistry).Export(t.Context())
	check(err)
	wantEqual(t, []int{len(got.Versions), len(got.Settings)}, []int{n, n})
	wantEqual(t, got.Schemas, s.Schemas)
}
