package suite

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"troupe/cmd/dev/peers/ceiling"
	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
)

func TestWorkloadsUseTheCipherSuite(t *testing.T) {
	e, err := rig.NewEncryption(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	server, err := ceiling.StartTLS(e.Server)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	seeds := []string{server.Addr()}
	workloads, _ := workload.Select("write-100,replay-write-100")
	for _, w := range workloads {
		w.TLS = e.Client
		topic := workload.Topic{Name: w.Name, Partitions: w.Partitions, Replicas: 1, TLS: e.Client}
		if err := topic.Create(t.Context(), seeds); err != nil {
			t.Fatal(err)
		}
		load, err := w.Open(t.Context(), seeds, w.Name)
		if err != nil {
			t.Fatal(err)
		}
		defer load.Close()
		if _, err := load.Run(t.Context(), 10*time.Millisecond); err != nil {
			t.Error(err)
		}
	}
	older := e.Client.Clone()
	older.MaxVersion = tls.VersionTLS12
	if _, err := tls.Dial("tcp", server.Addr(), older); err == nil || !strings.Contains(err.Error(), "negotiated") {
		t.Errorf("a connection with another cipher suite: %v", err)
	}
}
