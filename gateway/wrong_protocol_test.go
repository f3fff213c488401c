package gateway

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TLS and HTTP clients see only a closed connection, so the broker logs them, once per protocol and
// warnEvery.
func TestForeignProtocolsAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s := NewServer(newFakeBroker(t), Limits{}, slog.New(slog.NewTextHandler(&log, nil)))
		come := func(first string) {
			client, server := net.Pipe()
			s.take(server, s.portOf(s.listen(nil)))
			go func() { _, _ = client.Write([]byte(first)) }()
			(&wireClient{t: t, conn: client}).receive()
			client.Close()
			synctest.Wait()
		}
		expect := func(tls, http int) {
			t.Helper()
			got := [...]int{strings.Count(log.String(), "\n"), strings.Count(log.String(), "protocol=TLS"), strings.Count(log.String(), "protocol=HTTP")}
			if got != [...]int{tls + http, tls, http} {
				t.Errorf("lines, those of TLS and of HTTP are %v:\n%s", got, &log)
			}
		}
		const hello, get = "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "GET / HTTP/1.1\r\n\r\n"
		come("\x7f\xff\xff\xff")
		expect(0, 0)
		for range 3 {
			come(hello)
			come(get)
		}
		expect(1, 1)
		<-time.After(warnEvery) // on the fake clock
		come(hello)
		expect(2, 1)
		if !strings.Contains(log.String(), "clients=3") {
			t.Errorf("the second line does not count those before it:\n%s", &log)
		}
	})
}
