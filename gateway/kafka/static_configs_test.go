package kafka

import (
	"testing"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

func TestListenerConfigs(t *testing.T) {
	c := &StaticConfig{Listeners: []ListenerConfig{
		{Address: "127.0.0.1:1", Advertised: "a:2", Policy: &access.Policy{Loopback: true}},
		{Name: "plaintext", Address: "[::]:3", Advertised: "b:4", RequiresTLS: true, Policy: &access.Policy{}},
	}}
	listeners, advertised, protocols := c.listenerConfigs(&catalog.Security{})
	if listeners != "DEFAULT_PLAINTEXT://127.0.0.1:1,PLAINTEXT://[::]:3" ||
		advertised != "DEFAULT_PLAINTEXT://a:2,PLAINTEXT://b:4" ||
		protocols != "DEFAULT_PLAINTEXT:PLAINTEXT,PLAINTEXT:SASL_SSL" {
		t.Errorf("got %s, %s and %s", listeners, advertised, protocols)
	}
}
