package serve

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"troupe/cmd/troupe/local"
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

func TestDevKeepsTheFirstBrokersSecret(t *testing.T) {
	flags := devFlags{data: t.TempDir()}
	cluster, err := local.NewCluster(flags.data, 2, 0)
	own := filepath.Join(flags.data, "broker-1", "data")
	if err := errors.Join(err, os.Mkdir(own, 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"first", "second"} {
		err := errors.Join(os.WriteFile(filepath.Join(own, "secret"), []byte(text), 0o600), shareSecret(cluster, flags.secretFile()))
		if got, _ := os.ReadFile(flags.secretFile()); err != nil || string(got) != "first" {
			t.Errorf("the secret is %q: %v", got, err)
		}
	}
	if command := cluster.Brokers[1].Command(); !strings.HasSuffix(command, " --secret-file "+flags.secretFile()) {
		t.Errorf("the restart command lacks the secret: %s", command)
	}
}

func TestForwardSkipsABrokerThatIsDown(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	free, err := local.FreeAddresses(2)
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(free[0])
	if err := forward(t.Context(), port, []string{free[1], server.Listener.Addr().String()}); err != nil {
		t.Fatal(err)
	}
	if resp, err := http.Head("http://" + free[0]); err != nil || resp.StatusCode != http.StatusNotFound {
		t.Errorf("got %v, %v", resp, err)
	}
	if err := forward(t.Context(), port, nil); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a port that is taken gives %v", err)
	}
}
