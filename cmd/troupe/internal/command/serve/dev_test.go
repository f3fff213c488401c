package serve

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/login"
)

// A user with a saved login is shown how to address the local brokers instead of those in the
// login.
func TestDevNamesItsBrokersBesideALogin(t *testing.T) {
	for name, value := range map[string]string{"HOME": t.TempDir(), "XDG_CONFIG_HOME": "", "TROUPE_BROKER": "", "TROUPE_LOGIN": ""} {
		t.Setenv(name, value)
	}
	if got := nameBrokers(9642, []string{"127.0.0.1:9642"}); got != "" {
		t.Errorf("without a login: %q", got)
	}
	if err := (&login.Login{Broker: "127.0.0.1:1", User: "ann", Password: "anns"}).WriteFile(login.Default()); err != nil {
		t.Fatal(err)
	}
	if got := nameBrokers(9642, []string{"127.0.0.1:9642"}); !strings.HasPrefix(got, "export TROUPE_BROKER=127.0.0.1:9642\n") {
		t.Errorf("beside a login: %q", got)
	}
}
