package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestGoClientPage compiles the manual's lines for Troupe's Go client in a module of its own, which
// requires this one as the page says.
func TestGoClientPage(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(clientsPage)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Troupe's Go client\n")
	_, block, _ := strings.Cut(section, "\n```go\n")
	block, _, _ = strings.Cut(block, "\n```\n")
	require := regexp.MustCompile(`go mod edit [^;&\n]*`).FindString(block)
	imports := regexp.MustCompile(`(?m)^import "[^"]+"`).FindString(block)
	if require == "" || imports == "" {
		t.Fatalf("the page does not tell what to import, or how to require it:\n%s", block)
	}
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	require = strings.Replace(require, "../troupe", checkout, 1) // already in the build cache
	own := t.TempDir()
	lines := strings.ReplaceAll(strings.Replace(block, imports, "", 1), "…", "_, _ = record, err")
	source := "package own\n\nimport \"context\"\n" + imports + "\n\nfunc own(ctx context.Context) error {\n" + lines + "\nreturn err\n}\n"
	if err := os.WriteFile(filepath.Join(own, "own.go"), []byte(source), 0o640); err != nil {
		t.Fatal(err)
	}
	// Not `go mod tidy`, which would fetch what the dependencies' own tests need.
	command := exec.CommandContext(t.Context(), "sh", "-c", "go mod init example.org/own && "+require+" && go build -mod=mod .")
	command.Dir, command.Env = own, append(os.Environ(), "GOPROXY=off", "GOSUMDB=off", "GOFLAGS=", "GOWORK=off")
	if printed, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s\n%s", err, printed, source)
	}
}
