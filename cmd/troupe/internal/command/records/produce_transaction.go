package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// transactionOptions checks the flags of `produce --transaction`, and returns their client options.
func transactionOptions(flags produceFlags) ([]client.Option, error) {
	switch {
	case flags.transaction == "":
		return nil, nil
	case flags.expectEnd >= 0:
		return nil, terminal.Usagef("--transaction cannot be combined with --expect-end")
	case flags.acks != "quorum":
		return nil, terminal.Usagef("--transaction requires --acks quorum (the default)")
	case flags.transactionTimeout < time.Millisecond:
		return nil, terminal.Usagef("invalid value %v for --transaction-timeout: must be at least 1ms",
			flags.transactionTimeout)
	}
	return []client.Option{
		client.WithTransactionalID(flags.transaction), client.WithTransactionTimeout(flags.transactionTimeout),
	}, nil
}

// sendTransaction writes all lines in one transaction. An error in the input or an interrupt aborts it.
func (p *production) sendTransaction(ctx context.Context, s *cli.Session, broker *client.Client, topic string,
	lines *input) error {
	var records, size, keyless int64
	err := broker.Transact(ctx, func(tx *client.Tx) error {
		// A read from a terminal cannot be interrupted, so the reader may outlive the transaction. The
		// lock keeps it from using tx afterwards.
		var using sync.Mutex
		ctx, cancel := context.WithCancel(ctx)
		defer using.Unlock()
		defer using.Lock()
		defer cancel()
		ended := make(chan error, 1)
		go func() {
			ended <- lines.each(func(record *client.Record) error {
				using.Lock()
				defer using.Unlock()
				if ctx.Err() != nil {
					return ctx.Err()
				}
				record.Key, record.Value = bytes.Clone(record.Key), bytes.Clone(record.Value)
				if record.Key == nil && lines.keys.given() {
					keyless++
				}
				records, size = records+1, size+int64(len(record.Key)+len(record.Value))
				return tx.Produce(ctx, record)
			})
		}()
		select {
		case err := <-ended:
			p.input = lines
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return fmt.Errorf("the transaction may or may not have been committed; run `troupe transaction describe` to "+
			"find out: %s", cli.OneLine(err))
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted; no records were committed")
	case err != nil:
		return fmt.Errorf("no records were committed: %w", p.explain(err, topic))
	}
	p.keyless = keyless
	p.progress.Add(records, size)
	return p.end(ctx, s, broker, topic, nil)
}
