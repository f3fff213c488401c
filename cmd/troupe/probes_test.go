package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// awaitPassing waits until exactly want of the brokers pass /readyz for a purpose.
func awaitPassing(t *testing.T, purpose string, want int, members ...*member) {
	t.Helper()
	await(t, members[0].Gateway, fmt.Sprintf("%d ready for %s", want, purpose), func(*client.Client) (bool, error) {
		passing, bodies := 0, ""
		for _, m := range members {
			status, body := get(t, m.HTTP, "/readyz?for="+purpose)
			if bodies += body; status == http.StatusOK {
				passing++
			}
		}
		return passing == want, fmt.Errorf("responses: %s", bodies)
	})
}

func TestProbesWhileBrokersAreDown(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	all := cluster(t, 3, "--http", "127.0.0.1:0")
	a, b, c := all[0], all[1], all[2]
	restart := func(m *member, more ...string) {
		if m.restart(t, append(more, "--http", "127.0.0.1:0", "--join", a.Gossip)...); m.Process == nil {
			t.FailNow()
		}
	}
	awaitPassing(t, "restart", 3, all...)

	// Running pods stay ready when one stops.
	c.Kill()
	awaitPassing(t, "restart", 0, a, b)
	awaitPassing(t, "kubernetes", 2, a, b)

	b.Kill()
	awaitPassing(t, "clients", 0, a)
	awaitPassing(t, "kubernetes", 0, a)
	awaitPassing(t, "", 0, a)
	awaitPassing(t, "routing", 1, a)

	// Both now wait for the third, even once /readyz excuses it. One takes the clients.
	restart(b)
	awaitPassing(t, "clients", 2, a, b)
	awaitPassing(t, "routing", 2, a, b)
	awaitPassing(t, "", 2, a, b)
	awaitPassing(t, "kubernetes", 1, a, b)
	awaitPassing(t, "restart", 0, a, b)

	restart(c, "--set", "maintenance.leader_delay=1h")
	awaitPassing(t, "kubernetes", 2, a, b)
	awaitPassing(t, "clients", 3, all...)
	for m, purpose := range map[*member]string{a: "restart", c: "kubernetes"} {
		await(t, m.Gateway, "waiting for the delay", func(*client.Client) (bool, error) {
			_, body := get(t, m.HTTP, "/readyz?for="+purpose)
			return strings.Contains(body, "maintenance.leader_delay has not passed"), nil
		})
	}
}
