package broker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadClientSecret(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	for text, want := range map[string]string{
		"private\n": "private", "\ufeffprivate\r\n": "private",
		"\xff\xfep\x00w\x00\n\x00": "pw", "\xfe\xff\x00p\x00w": "pw", "p\x00w\x00": "",
		"\n": "", "private\nmore": "", strings.Repeat("private", maxClientSecretBytes): "",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := readClientSecret(path)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%.20q: got %q and error %v, want %q", text, got, err, want)
		}
	}
}
