package real

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"
)

// relayLines is how many lines a relay passes on.
const relayLines = 1500

// relayed runs action while a program's `troupe produce` and `troupe consume` run, and checks that
// the consumer prints every produced line once and in order.
func relayed(p program, action func(*run, context.Context) error) func(*run, context.Context) error {
	return func(r *run, ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel() // ends the commands on every path
		topic := fmt.Sprintf("relay-%d", r.chronicle.now().Milliseconds())
		if _, err := r.command(ctx, p, "", r.gateways(), "topic create "+topic+" --replicas 3"); err != nil {
			return err
		}
		producing, consuming := r.relay(ctx, p, "produce", topic), r.relay(ctx, p, "consume", topic, "-n", fmt.Sprint(relayLines))
		lines, feed := io.Pipe()
		var problems strings.Builder
		out := relayOutput{begun: make(chan struct{})}
		producing.Stdin, producing.Stderr, consuming.Stdout = lines, &problems, &out
		if err := errors.Join(producing.Start(), consuming.Start()); err != nil {
			return err
		}
		done, fed := make(chan struct{}), make(chan string, 1)
		go func() { fed <- feedLines(feed, done) }()
		err := out.await() // a command does not retry its first connection
		if err == nil {
			err = action(r, ctx)
		}
		close(done)
		for _, command := range []*exec.Cmd{producing, consuming} {
			if err != nil {
				cancel() // consume would wait forever for the lines of a failed produce
			}
			if ended := command.Wait(); err == nil {
				err = ended
			}
		}
		lines.Close()
		sent := <-fed
		if err != nil {
			return fmt.Errorf("%w; produce with %s printed: %s", err, p.path, problems.String())
		}
		if out.text.String() != sent {
			r.chronicle.violate("relay", fmt.Sprintf(
				"produce and consume with %s: the %d bytes produced differ from the %d bytes consumed",
				p.path, len(sent), out.text.Len()))
		}
		return nil
	}
}

// relayOutput collects what the consumer prints.
type relayOutput struct {
	text  strings.Builder
	begun chan struct{} // closed once text is not empty
}

func (o *relayOutput) Write(b []byte) (int, error) {
	if o.text.Len() == 0 && len(b) > 0 {
		close(o.begun)
	}
	return o.text.Write(b)
}

// await waits until a line has passed through both commands.
func (o *relayOutput) await() error {
	select {
	case <-o.begun:
		return nil
	case <-time.After(time.Minute):
		return errors.New("consume printed nothing for a minute")
	}
}

// relay returns a command that ends with its context.
func (r *run) relay(ctx context.Context, p program, line ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, p.path, append(line, "--broker", strings.Join(r.gateways(), ","))...)
	command.SysProcAttr = childAttributes()
	return command
}

// feedLines writes numbered lines, slowly until done is closed and then at full speed, and returns
// them.
func feedLines(to io.WriteCloser, done <-chan struct{}) string {
	defer to.Close()
	var all strings.Builder
	pause := time.NewTicker(beat / 2)
	defer pause.Stop()
	for n := range relayLines {
		line := fmt.Sprintf("line %d\n", n)
		all.WriteString(line)
		if _, err := io.WriteString(to, line); err != nil {
			return all.String() // the command has stopped reading, and reports why
		}
		select {
		case <-pause.C:
		case <-done:
		}
	}
	return all.String()
}
