package records

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
)

// TestProduceOutcome distinguishes records that were certainly not written from those with an
// unknown outcome.
func TestProduceOutcome(t *testing.T) {
	refused := protocol.NewError(protocol.CodeBatchTooLarge, "too large")
	unknown := fmt.Errorf("produce: %w", client.ErrOutcomeUnknown)
	closed := fmt.Errorf("produce: %w", client.ErrClosed)
	for _, c := range []struct {
		name  string
		notes []error
		want  string
	}{
		{"all written", nil, "interrupted"},
		{"refused", []error{refused, refused}, "2 records not written: BATCH_TOO_LARGE: too large"},
		{"ended before", []error{closed}, "1 record not written: the command stopped before a broker accepted them"},
		{"nobody knows", []error{unknown}, "1 record may or may not have been written: produce: OUTCOME_UNKNOWN"},
		{"both", []error{closed, unknown, closed},
			"1 record may or may not have been written, and 2 records could not be written: produce: OUTCOME_UNKNOWN"},
	} {
		var p production
		for _, err := range c.notes {
			p.note(1, err)
		}
		if got := p.outcome(errors.New("interrupted")); got.Error() != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// An interrupt after all lines are read prints a notice, because the command may still wait for
// responses.
func TestInterruptedWhileWaitingForAnswers(t *testing.T) {
	server := troupetest.StartCluster(t, 1, troupetest.WithTopic("pets", 1))
	broker, err := client.New(client.WithBroker(server.Addrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	if err := broker.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: []byte("cat")}); err != nil {
		t.Fatal(err)
	}
	server.Kill(t, 0)
	if err := broker.Produce(t.Context(), &client.Record{Topic: "pets", Value: []byte("dog")}, func(*client.Record, error) {}); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	output, problems := io.Pipe()
	go func() {
		_ = new(production).flush(ctx, &cli.Session{Session: terminal.Session{Problems: problems}}, broker)
		problems.Close()
	}()
	time.AfterFunc(20*time.Millisecond, interrupt) // the notice appears in any case; this late, flush is already waiting
	line, _ := bufio.NewReader(output).ReadString('\n')
	if !strings.HasPrefix(line, "interrupted; waiting up to 10s for pending acknowledgements") {
		t.Errorf("%q", line)
	}
}
