package broker

import (
	"testing"

	"troupe/cmd/troupe/config"
)

func TestConsoleKnowsOfEveryListenerOnTheNetwork(t *testing.T) {
	const far = "192.0.2.1:9"
	for name, change := range map[string]func(*config.Config){
		"":         func(c *config.Config) { c.HTTP.Address = far },
		"native":   func(c *config.Config) { c.Gateway.Address = far },
		"Kafka":    func(c *config.Config) { c.Kafka.Address = far },
		"named":    func(c *config.Config) { c.Kafka.Listeners = "OUT=" + far },
		"registry": func(c *config.Config) { c.Registry.Address = far },
		"REST":     func(c *config.Config) { c.REST.Address = ":9" },
	} {
		b := &service{clients: &clients{}}
		b.config.Gateway.Address = "127.0.0.1:9642"
		if change(&b.config); b.consoleOptions().ClientsOnNetwork != (name != "") {
			t.Errorf("wrong result with the listener %q on the network", name)
		}
	}
}
