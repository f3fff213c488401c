package log

import (
	"encoding/base64"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/wal/directory"
)

// The catalog's commands are printed, but the users' keys are not.
func TestDumpHidesKeys(t *testing.T) {
	key := strings.Repeat("k", 32)
	put := catalog.PutCredentials{User: "ann", Credentials: []catalog.Credential{{
		Mechanism: catalog.ScramSHA256, Salt: []byte("saltsalt"), StoredKey: catalog.Key(key), ServerKey: catalog.Key(key), Iterations: catalog.MinIterations,
	}}}
	var f directory.Stretch
	f.Frame.Entry = partitions.Entry{Type: partitions.EntryBatch, Payload: catalog.Batch(put, 1, catalog.DeleteCredentials{User: "ann"})}
	dump := strings.Join(commandsIn(f), "\n")
	want := `PutCredentials {"User":"ann","Credentials":[{"Mechanism":1,"Salt":"c2FsdHNhbHQ=","StoredKey":"(hidden)","ServerKey":"(hidden)","Iterations":4096}]}` +
		"\n" + `DeleteCredentials {"User":"ann","Mechanisms":null}`
	if dump != want || strings.Contains(dump, base64.StdEncoding.EncodeToString([]byte(key[:3]))) {
		t.Errorf("got\n%s\nwant\n%s", dump, want)
	}
}
