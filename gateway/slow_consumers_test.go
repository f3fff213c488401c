package gateway

import (
	"encoding/binary"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// newBacklog returns a broker whose topic "a" has 8 MiB of records in batches of 64 KiB.
func newBacklog(t *testing.T) *fakeBroker {
	b := newFakeBroker(t, topic("a", 1), topic("b", 1))
	a, value := id.Partition{Topic: b.Catalog().Topic("a").ID}, strings.Repeat("v", 64<<10)
	for range 128 {
		b.log(a).append(batchOf(t, value, 1, testStart))
	}
	return b
}

func largeFetch() *protocol.FetchRequest {
	r := fetchOf("a", 0, 0)
	r.MaxBytes = 6 << 20
	return r
}

// readSlowly reads one response at 64 KiB a second, and returns its size.
func (l *wireClient) readSlowly() (int64, error) {
	var size uint32
	if err := binary.Read(l.conn, binary.BigEndian, &size); err != nil {
		return 0, err
	}
	for left := int64(size); left > 0; left -= 64 << 10 {
		<-time.After(time.Second) // on the fake clock
		if _, err := io.CopyN(io.Discard, l.conn, min(left, 64<<10)); err != nil {
			return 0, err
		}
	}
	return int64(size), nil
}

// withAndWithoutTLS runs a test on a fake clock, against a server with a backlog and 40 MiB of memory.
func withAndWithoutTLS(t *testing.T, test func(t *testing.T, s *Server, dial func() *wireClient)) {
	for _, transport := range []string{"plain", "TLS"} {
		t.Run(transport, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := secure(t, newBacklog(t), Limits{InflightBytesInAll: 40 << 20}, true, native.Protocol{})
				test(t, s.Server, func() *wireClient {
					if transport == "TLS" {
						return s.dial().hello()
					}
					return s.plain().hello()
				})
			})
		})
	}
}

// The consumers ask for more than four times the budget, and a full response takes three times
// WriteTime. They share their address with a producer.
func TestSlowConsumersAreSlowedNotDisconnected(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, s *Server, dial func() *wireClient) {
		var consumers sync.WaitGroup
		for i := range 28 {
			l := dial()
			l.send(largeFetch())
			synctest.Wait()
			consumers.Go(func() {
				if size, err := l.readSlowly(); err != nil || size < 64<<10 || i == 0 && size < 5<<20 {
					t.Errorf("consumer %d got a response of %d bytes: %v", i, size, err)
				}
			})
		}
		if used := s.shared.Bytes.Used(); used > s.limits.InflightBytesInAll*3/4 {
			t.Errorf("the responses hold %d bytes", used)
		}
		producer, start := dial(), time.Now()
		producer.send(produceTo("b", 0, batchOf(t, strings.Repeat("v", 900<<10), 1, testStart)))
		if _, a := producer.receive(); a.err != nil || time.Since(start) > 0 {
			t.Errorf("the producer waited for %v: %v", time.Since(start), a.err)
		}
		for range 20 {
			s.shared.Bytes.Short()
			<-time.After(time.Second) // on the fake clock
		}
		consumers.Wait()
		synctest.Wait()
		if used := s.shared.Bytes.Used(); used != 0 {
			t.Errorf("%d bytes are still held", used)
		}
	})
}

func TestStalledConsumerIsDisconnectedSoonerIfMemoryIsShort(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, s *Server, dial func() *wireClient) {
		for short, want := range map[bool]time.Duration{false: 30 * time.Second, true: 5 * time.Second} {
			dial().send(largeFetch())
			synctest.Wait()
			start := time.Now()
			for s.shared.Bytes.Used() > 0 && time.Since(start) < time.Minute {
				if short {
					s.shared.Bytes.Short()
				}
				<-time.After(time.Second) // on the fake clock
				synctest.Wait()
			}
			if held := time.Since(start); held < want || held > want+2*time.Second {
				t.Errorf("shortage %v: the response was held for %v, want %v", short, held, want)
			}
			awaitNoConnections(s)
		}
	})
}
