package gateway

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// instantBroker completes everything at once and stores nothing, so that a benchmark measures only
// the gateway.
type instantBroker struct {
	*fakeBroker
	batches [][]byte
}

func (b *instantBroker) Produce(_ id.Partition, _ partitions.Produce, done func(partitions.ProduceAnswer)) {
	done(partitions.ProduceAnswer{AppendTime: -1})
}

func (b *instantBroker) Fetch(_ id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Batches: b.batches, HighWatermark: 100})
	return func() {}
}

// benchmarkConnection sends pipelined requests over a socket.
func benchmarkConnection(b *testing.B, broker exchange.Broker, secured bool, m protocol.Message, bytes int) {
	s, _ := serve(b, broker, Limits{})
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	at := s.listen(socket)
	if secured {
		at.TLS = serverTLS(b)
	}
	go func() { _ = s.Serve(at) }()
	conn, err := net.Dial("tcp", socket.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	if secured {
		conn = tls.Client(conn, clientTLS(at.TLS))
	}
	l := (&wireClient{t: b, conn: conn}).hello()
	frame := wire(protocol.EncodeRequest(1, m))
	ahead := make(chan struct{}, 8)
	b.SetBytes(int64(bytes))
	b.ReportAllocs()
	b.ResetTimer()
	began := cpuTime(b)
	go func() {
		for range b.N {
			ahead <- struct{}{}
			if _, err := l.conn.Write(frame); err != nil {
				b.Error(err)
			}
		}
	}()
	from := bufio.NewReaderSize(conn, 64<<10)
	for range b.N {
		if _, err := protocol.ReadFrame(from, protocol.DefaultFrameBytes); err != nil {
			b.Fatal(err)
		}
		<-ahead
	}
	b.ReportMetric(float64(cpuTime(b)-began)/float64(b.N), "cpu-ns/op")
}

// cpuTime returns this process's CPU time, which on a busy machine is more meaningful than wall
// time.
func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkConnection compares plain connections with encrypted ones. The client's half of the work is in it.
func BenchmarkConnection(b *testing.B) {
	fetch := fetchOf("a", 0, 0)
	fetch.Form = protocol.FormBatch
	for _, n := range []int{1000, 20_000} {
		data := codedBatch(b, batch.None, "a value of some forty bytes, as logs have", n, testStart)
		broker := &instantBroker{fakeBroker: newFakeBroker(b, topic("a", 1)), batches: [][]byte{data}}
		for what, m := range map[string]protocol.Message{"produce": produceTo("a", 0, data), "fetch": fetch} {
			for _, secured := range []bool{false, true} {
				b.Run(fmt.Sprintf("%s/records=%d/tls=%v", what, n, secured), func(b *testing.B) {
					benchmarkConnection(b, broker, secured, m, len(data))
				})
			}
		}
	}
}
