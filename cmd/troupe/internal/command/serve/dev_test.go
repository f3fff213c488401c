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

func TestDevSharesASecretUnlessBrokersHaveTheirOwn(t *testing.T) {
	for _, shared := range []bool{true, false} {
		data := t.TempDir()
		cluster, err := local.NewCluster(data, 2, 0)
		want := filepath.Join(data, "secret")
		if !shared {
			want = filepath.Join(data, "broker-1", "data", "secret")
			err = errors.Join(err, os.Mkdir(filepath.Dir(want), 0o700), os.WriteFile(want, []byte("own"), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
		var secrets [2]string
		for i := range secrets {
			if path, err := shareSecret(cluster, data); err != nil || path != want {
				t.Fatalf("got %s, %v; want %s", path, err, want)
			}
			text, _ := os.ReadFile(want)
			secrets[i] = string(text)
		}
		command := cluster.Brokers[1].Command()
		if secrets[0] == "" || secrets[0] != secrets[1] || strings.Contains(command, " --secret-file "+want) != shared {
			t.Errorf("two starts have the secrets %q, and the command %s", secrets, command)
		}
	}
}

func TestDevDerivesRESTPorts(t *testing.T) {
	cluster, err := local.NewCluster(t.TempDir(), 2, 7000)
	if err == nil {
		err = addRESTPorts(cluster, 7000)
	}
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"--rest 127.0.0.1:7006", "--rest 127.0.0.1:7016"} {
		if got := cluster.Brokers[i].Command(); !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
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
