package troupetest_test

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"

	"troupe/gateway/troupetest"
)

func TestStoppedBrokerKeepsItsPorts(t *testing.T) {
	t.Parallel()
	cluster := troupetest.StartCluster(t, 1)
	cluster.Kill(t, 0)
	b := cluster.Broker(0)
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	for _, address := range []string{b.Addr(), b.KafkaAddr(), strings.TrimPrefix(b.RegistryURL(), "http://")} {
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("connecting to %s: got %v, want a refusal", address, err)
		}
		local, err := net.ResolveTCPAddr("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		if conn, err := net.DialTCP("tcp", local, other.Addr().(*net.TCPAddr)); err == nil {
			defer conn.Close()
			t.Errorf("another connection took %s", address)
		}
	}
	cluster.Start(t, 0)
}
