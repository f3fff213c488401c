package troupetest

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A plaintext Kafka client on a TLS port gets no bytes, because the Java client would read the
// first four as a length and run out of memory. The log explains the problem.
func TestPlainKafkaClientOnAPortOfTLS(t *testing.T) {
	log := new(logBuffer)
	address, _, end := Start(t).guard(t, slog.New(slog.NewTextHandler(log, nil)))
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("java")).AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(conn); len(got) > 0 || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	end()
	if text := log.String(); !strings.Contains(text, "security.protocol=SASL_SSL") {
		t.Errorf("the log says\n%s", text)
	}
}
