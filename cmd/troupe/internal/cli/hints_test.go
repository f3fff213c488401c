package cli

import (
	"testing"

	"github.com/spf13/pflag"

	"troupe/cmd/troupe/login"
)

func TestHintsRepeatTheConnection(t *testing.T) {
	t.Setenv("TROUPE_LOGIN", "my staging.yaml")
	t.Setenv("TROUPE_AUTHORITY", "")
	s := &Session{Named: func() bool { return false }, User: new(login.Login)}
	global := pflag.NewFlagSet("", pflag.ContinueOnError)
	global.String("broker", "127.0.0.1:9642", "")
	global.String("output", "table", "")
	s.Login.Register(global)
	if err := global.Parse([]string{"--user=ann"}); err != nil {
		t.Fatal(err)
	}
	s.RememberConnection(global)
	const flags = " --login 'my staging.yaml' --user ann"
	for message, want := range map[string]string{
		"`troupe topic purge a` or `troupe serve`":             "`troupe topic purge a" + flags + "` or `troupe serve`",
		"`troupe restore --help`":                              "`troupe restore --help`",
		"`zcat f | troupe produce a`":                          "`zcat f | troupe produce a" + flags + "`",
		"`" + s.Command("group", "delete", "--", "-a b") + "`": "`troupe group delete" + flags + " -- '-a b'`",
	} {
		if got := s.Hint(message); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
