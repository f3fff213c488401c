package real

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/actors/remote"
)

// A broker that logs its secret, or anything derived from it, violates an invariant.
func TestSecretsInLogs(t *testing.T) {
	secret := strings.Repeat("Kd7/", 11)
	parsed, err := remote.ParseSecrets([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		logged string
		clean  bool
	}{{"ready", true}, {"the secret is " + secret, false}, {"_operator:" + parsed[0].OperatorPassword(), false}} {
		b := &broker{name: "broker-1", directory: t.TempDir()}
		b.log = filepath.Join(b.directory, "log")
		if err := os.MkdirAll(b.data(), 0o755); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string]string{filepath.Join(b.data(), secretName): secret + "\n", b.log: "one line\n" + test.logged + "\n"} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := (&run{directory: t.TempDir(), brokers: []*broker{b}}).checkSecrets(); (err == nil) != test.clean {
			t.Errorf("%q: %v", test.logged, err)
		}
	}
}
