package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/login"
	"troupe/simulation/testenv"
)

// TestDemo runs a short demo, which checks its own results. A saved login for other brokers must
// not redirect it to them.
func TestDemo(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
	if err := (&login.Login{Broker: "127.0.0.1:1", User: "ann", Password: "anns"}).WriteFile(login.Default()); err != nil {
		t.Fatal(err)
	}
	got := troupe(t, "", "demo", "--passes", "6", "--length", "0")
	t.Logf("%s%s", got.out, got.problems)
	if got.code != cli.ExitOK {
		t.Fatalf("exit %d", got.code)
	}
	for _, want := range []string{"kill -9", "failed over", "restarted", "caught up", "acknowledged      60,000",
		"read              60,000",
		"lost                   0", "1,753 client addresses"} {
		if !strings.Contains(got.out, want) {
			t.Errorf("the demo does not say %q", want)
		}
	}
}
