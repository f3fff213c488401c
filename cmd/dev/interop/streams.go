package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// restore has Kafka Streams aggregate half of the access log. After the changelog has been
// compacted, the brokers killed and the state directory deleted, it aggregates the other half.
// A job with exactly_once_v2 also has each broker killed while it works on the first half.
func (v visits) restore(ctx context.Context, t *trial) (string, error) {
	j, err := v.newJob(t)
	if err != nil {
		return "", err
	}
	if err := j.createInput(ctx); err != nil {
		return "", err
	}
	half := len(j.lines) / 2
	if v.exactlyOnce {
		err = j.aggregateThroughKills(ctx, "first", half)
	} else {
		_, err = j.aggregate(ctx, "first", half)
	}
	if err != nil {
		return "", fmt.Errorf("first run: %w", err)
	}
	changelog, ends, err := t.cluster.awaitCompacted(ctx, streamsChangelog)
	if err != nil {
		return "", err
	}
	t.logf("the changelog was compacted from %d to %d records", sum(ends), changelog.len())
	if err := errors.Join(t.killEachBroker(ctx), os.RemoveAll(j.stateDir(onlyInstance))); err != nil {
		return "", err
	}
	restored, err := j.aggregate(ctx, "second", len(j.lines)-half)
	if err != nil {
		return "", fmt.Errorf("second run: %w", err)
	}
	if restored < changelog.len() || restored >= half {
		return "", fmt.Errorf("%d records were restored, but the compacted changelog has %d", restored, changelog.len())
	}
	return fmt.Sprintf("restored %d records (compacted from %d); all %d counts are correct; %d kills",
		restored, half, len(j.want), t.kills), nil
}

// aggregate writes n more lines and runs one instance until it has processed them. It checks the
// store, and returns the number of restored records.
func (j *visitsJob) aggregate(ctx context.Context, run string, n int) (restored int, err error) {
	if err := j.write(ctx, n); err != nil {
		return 0, err
	}
	app, err := j.start(onlyInstance, run, nil)
	if err != nil {
		return 0, err
	}
	if err := j.finish(ctx, app); err != nil {
		return 0, err
	}
	return app.restored(), nil
}

// aggregateThroughKills is aggregate with a kill of each broker. Lines are written just before each
// kill, and again while the broker is down.
func (j *visitsJob) aggregateThroughKills(ctx context.Context, run string, n int) error {
	end, part := j.written+n, n/(2*brokerCount+1)
	app, err := j.start(onlyInstance, run, nil)
	if err != nil {
		return err
	}
	if err := errors.Join(j.write(ctx, part), j.awaitProcessed(ctx, app)); err != nil {
		return err
	}
	for i := range brokerCount {
		if err := j.write(ctx, part); err != nil {
			return err
		}
		j.kills++
		j.logf("killing broker %d", i)
		var whileDown error
		err := j.cluster.restart(ctx, i, syscall.SIGKILL, func() {
			whileDown = errors.Join(j.write(ctx, part), j.awaitProcessed(ctx, app))
		})
		if err := errors.Join(whileDown, err); err != nil {
			return err
		}
	}
	if err := j.write(ctx, end-j.written); err != nil {
		return err
	}
	return j.finish(ctx, app)
}
