package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
)

// abortEvery is the share of a client's transactions that the runner aborts: one in three.
const abortEvery = 3

// copier ends the transactions of a client program that copies the source topic, and counts them.
type copier struct {
	command func(string)

	mu sync.Mutex
	// While holding is set, the next transaction that is to commit stays open, and held is set.
	holding, held                bool
	prepared, committed, aborted int
	errors                       []string // These are the errors after which the program created new clients.
}

// apply handles one line of the program's output.
func (c *copier) apply(line string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch event, rest, _ := strings.Cut(line, " "); event {
	case "prepared":
		c.prepared++
		if c.prepared%abortEvery == 0 {
			c.command("abort")
		} else if c.held = c.holding; !c.held {
			c.command("commit")
		}
	case "committed":
		c.committed++
	case "aborted":
		c.aborted++
	case "error":
		c.errors = append(c.errors, rest)
	default:
		return fmt.Errorf("unknown event %q", line)
	}
	return nil
}

func (c *copier) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = true
}

func (c *copier) checkHeld() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.held {
		return errors.New("no transaction is ready to commit")
	}
	return nil
}

// release commits the transaction that was held open.
func (c *copier) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held {
		c.command("commit")
	}
	c.holding, c.held = false, false
}

// judge completes the outcome of a correct copy, whose topic also has abortedRecords.
// mayFail allows errors from the library.
func (c *copier) judge(o outcome, abortedRecords int, mayFail bool) outcome {
	c.mu.Lock()
	defer c.mu.Unlock()
	o.detail += fmt.Sprintf(" in %d transactions; %d aborted with %d records", c.committed, c.aborted, abortedRecords)
	if len(c.errors) > 0 {
		o.detail += fmt.Sprintf("; %d errors, the first: %.200s", len(c.errors), c.errors[0])
	}
	switch {
	case abortedRecords == 0:
		o.verdict = skipped // A read_uncommitted consumer must receive them.
	case len(c.errors) > 0 && !mayFail:
		o.verdict = transactionFailed
	}
	return o
}

// copying is the transactions scenario in progress.
type copying struct {
	*trial
	source  *source
	copiers map[*session]*copier
}

// copyInTransactions has each client copy the access log to its own topic, with its group's offsets
// in the transactions. Each broker is killed while every client has an open transaction.
func copyInTransactions(ctx context.Context, t *trial) ([]outcome, error) {
	source, err := t.newSource(ctx, 1+2*brokerCount, true)
	if err != nil {
		return nil, err
	}
	c := copying{t, source, map[*session]*copier{}}
	for _, client := range t.clients {
		t.topics = append(t.topics, client.name)
	}
	if err := errors.Join(t.cluster.createTopics(ctx, t.topics, sourcePartitions, nil), source.writePart(ctx)); err != nil {
		return nil, err
	}
	for _, client := range t.clients {
		s := newSession(client)
		c.copiers[s] = &copier{command: s.command}
		s.onEvent = c.copiers[s].apply
		if err := t.startSession(ctx, s, sourceTopic, 0); err != nil {
			return nil, err
		}
		s.command("copy " + s.name)
	}
	c.awaitCopied(ctx, "warming up")
	for i := range brokerCount {
		if err := c.killBroker(ctx, i); err != nil {
			return nil, err
		}
	}
	c.awaitCopied(ctx, "copying the rest")
	var outcomes []outcome
	for _, s := range t.sessions {
		o, err := c.judge(ctx, s)
		if err != nil {
			return nil, err
		}
		outcomes = append(outcomes, o)
	}
	return outcomes, nil
}

func (c copying) judge(ctx context.Context, s *session) (outcome, error) {
	if o := s.failed(); o != nil {
		return *o, nil
	}
	o, abortedRecords, err := c.source.checkCopy(ctx, s.name)
	if o.verdict == pass {
		o = c.copiers[s].judge(o, abortedRecords, s.hangs || !s.defaults.retries)
	}
	return o, err
}

// killBroker kills a broker while each client has an open transaction. The clients commit at once,
// except at the last broker, where they commit after the other brokers have taken over. They copy
// one part of the log while the broker is down, and another while it returns.
func (c copying) killBroker(ctx context.Context, i int) error {
	c.each(func(s *session) { c.copiers[s].hold() })
	if err := c.source.writePart(ctx); err != nil {
		return err
	}
	const opening = "opening a transaction"
	c.step(opening, func(s *session) { s.await(ctx, c.timeout, opening, c.copiers[s].checkHeld) })
	c.logf("killing broker %d", i)
	if err := c.cluster.stop(ctx, i, syscall.SIGKILL); err != nil {
		return err
	}
	if i == brokerCount-1 {
		if err := c.cluster.awaitFailover(ctx, i); err != nil {
			return err
		}
	}
	c.each(func(s *session) { c.copiers[s].release() })
	c.awaitCopied(ctx, fmt.Sprintf("while broker %d is down", i))
	if err := errors.Join(c.cluster.start(i), c.source.writePart(ctx)); err != nil {
		return err
	}
	return c.cluster.awaitHealthy(ctx)
}

// awaitCopied waits until each group's offsets cover all lines that were written.
func (c copying) awaitCopied(ctx context.Context, step string) {
	c.step(step, func(s *session) {
		s.await(ctx, c.timeout, step, func() error { return c.source.checkConsumed(ctx, s.name) })
	})
}
