package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// restartStaticMember restarts one of two static members, which must move no task. Then one
// instance fails and asks for the application's shutdown, which must stop the other.
func restartStaticMember(ctx context.Context, t *trial) (string, error) {
	j, err := groupVisits.newJob(t)
	if err != nil {
		return "", err
	}
	start := func(name, run string) (instance, error) {
		return j.start(name, run, map[string]string{"group.instance.id": name})
	}
	half := len(j.lines) / 2
	if err := j.createInput(ctx); err != nil {
		return "", err
	}
	stays, staysErr := start("stays", "first")
	restarts, err := start("restarts", "first")
	if err := errors.Join(staysErr, err); err != nil {
		return "", err
	}
	before, err := j.processWithTwo(ctx, stays, half)
	if err != nil {
		return "", err
	}
	seen := len(stays.output())
	if err := j.stop(ctx, "close", restarts); err != nil {
		return "", err
	}
	if restarts, err = start("restarts", "second"); err != nil {
		return "", err
	}
	after, err := j.processWithTwo(ctx, restarts, len(j.lines)-half)
	switch {
	case err != nil:
		return "", err
	case !maps.EqualFunc(before, after, slices.Equal):
		return "", fmt.Errorf("the restart changed the tasks from %v to %v", before, after)
	case stays.output()[seen:] != "":
		return "", fmt.Errorf("the restart disturbed the other instance, which printed %q", stays.output()[seen:])
	case restarts.restored() > 0:
		return "", fmt.Errorf("the restarted instance restored %d records", restarts.restored())
	}
	if err := j.poison(ctx, stays, restarts); err != nil {
		return "", err
	}
	return "a static member restarted without a rebalance; one instance's failure stopped both", nil
}

// processWithTwo has two static members process n lines, and returns their active tasks by
// instance.
func (j *visitsJob) processWithTwo(ctx context.Context, app instance, n int) (map[string][]int32, error) {
	if _, err := j.awaitGroup(ctx, "Stable", 2); err != nil {
		return nil, err
	}
	if err := errors.Join(j.write(ctx, n), j.awaitProcessed(ctx, app)); err != nil {
		return nil, err
	}
	g, err := j.awaitGroup(ctx, "Stable", 2)
	if err != nil {
		return nil, err
	}
	tasks := map[string][]int32{}
	for _, m := range g.Members {
		if m.InstanceID == nil || len(m.Assignment.ActiveTasks) == 0 {
			return nil, fmt.Errorf("member %s has no instance id, or no tasks", m.MemberID)
		}
		tasks[*m.InstanceID] = partitionsOf(m.Assignment.ActiveTasks)
	}
	return tasks, nil
}

// poison writes a record at which Visits fails. All instances must stop, though only one reads it.
func (j *visitsJob) poison(ctx context.Context, apps ...instance) error {
	err := j.cluster.produce(ctx, []*kgo.Record{{Topic: streamsInput, Key: []byte("poison"), Value: []byte("poison")}})
	if err != nil {
		return err
	}
	poisoned := 0
	for _, app := range apps {
		if err := app.awaitOutput(ctx, j.timeout, "state ERROR\n"); err != nil {
			return err
		}
		poisoned += strings.Count(app.output(), "poisoned\n")
	}
	if poisoned != 1 {
		return fmt.Errorf("the poison was processed %d times, want once", poisoned)
	}
	return nil
}
