package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/task"
)

const (
	// deletedTime is how long the accident lasts: long enough for a metadata refresh and a rebalance.
	deletedTime = 12 * time.Second
	// wakeRecords are enough for both producers to write to every partition.
	wakeRecords = 30
)

// accident is the deletion and undeletion of one client's topic. The client has a group, a busy
// producer, and an idle one that writes only before and afterwards, so that its metadata is stale.
type accident struct {
	*session
	t         *trial
	names     nameHistory
	other     string   // It is the second topic's name at the end, or "".
	restarted []string // These parts of the client did not recover by themselves.
	advised   bool     // The command has refused to run until the consumers were stopped.
	remedy    []string // The command has printed these command lines for the group.
	missed    int      // The group had skipped this many records before the remedy.
}

// undeleteWith returns a scenario that deletes each client's topic, and then calls undo.
func undeleteWith(undo func(*accident, context.Context) error) func(context.Context, *trial) ([]outcome, error) {
	return func(ctx context.Context, t *trial) ([]outcome, error) {
		if err := t.warmUp(ctx, 3, t.metadataAge); err != nil {
			return nil, err
		}
		accidents := map[*session]*accident{}
		for _, s := range t.sessions {
			accidents[s] = &accident{session: s, t: t}
		}
		ctx, abort := context.WithCancelCause(ctx)
		defer abort(nil)
		t.step("deleting and undeleting", func(s *session) {
			if err := accidents[s].run(ctx, undo); err != nil {
				abort(fmt.Errorf("topic %s: %w", s.name, err))
			}
		})
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		if err := t.drain(ctx); err != nil {
			return nil, err
		}
		t.step("recovering skipped records", func(s *session) {
			if err := accidents[s].recoverSkipped(ctx); err != nil {
				abort(fmt.Errorf("topic %s: %w", s.name, err))
			}
		})
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		var outcomes []outcome
		for _, s := range t.sessions {
			o, err := accidents[s].judge(ctx)
			if err != nil {
				return nil, fmt.Errorf("topic %s: %w", s.name, err)
			}
			outcomes = append(outcomes, o)
		}
		return outcomes, nil
	}
}

func (a *accident) run(ctx context.Context, undo func(*accident, context.Context) error) error {
	since := a.mark()
	a.send(2, wakeRecords, steadyBytes)
	a.await(ctx, a.t.timeout, "starting the idle producer", func() error {
		return inspect(a.session, func(h *history) error { return h.checkAcked(since, wakeRecords) })
	})
	if err := a.moveName(ctx, "delete"); err != nil {
		return err
	}
	a.names.deleted = a.mark().key
	if err := undo(a, ctx); err != nil {
		return err
	}
	return a.resume(ctx)
}

func (a *accident) mark() mark { return inspect(a.session, (*history).mark) }

// undelete leaves the name unused until the topic returns.
func (a *accident) undelete(ctx context.Context) error {
	if err := task.Sleep(ctx, deletedTime); err != nil {
		return err
	}
	return a.returnName(ctx)
}

// undeleteAs renames the topic at once, while clients still have its ID, and creates a new one.
func (a *accident) undeleteAs(ctx context.Context) error {
	a.other, a.names.renamed = a.name+"-old", true
	a.update(func(h *history) { a.names.oldDeliveredFrom, h.committed = maps.Clone(h.deliveredFrom), nil })
	if err := a.topicCommand(ctx, "undelete", "--as", a.other); err != nil {
		return err
	}
	a.send(2, wakeRecords, steadyBytes)
	return a.takeName(ctx)
}

func (a *accident) undeleteReplace(ctx context.Context) error { return a.replace(ctx) }

// undeleteRunning leaves the consumers running, so they may also repeat records.
func (a *accident) undeleteRunning(ctx context.Context) error {
	a.update(func(h *history) { h.committed = nil })
	return a.replace(ctx, "--accept-skips")
}

// replace lets the clients use a new topic of the same name, and then replaces it.
func (a *accident) replace(ctx context.Context, flags ...string) error {
	if err := a.takeName(ctx); err != nil {
		return err
	}
	// The new log gets longer than the old one, so a consumer that keeps its position skips records.
	if err := a.t.cluster.appendRecords(ctx, a.name, a.t.partitions, paddingKey, a.names.deleted); err != nil {
		return err
	}
	if err := task.Sleep(ctx, deletedTime); err != nil {
		return err
	}
	a.other = a.name + "-replaced"
	return a.returnName(ctx, append(flags, "--replace", "--keep-as", a.other)...)
}

func (a *accident) takeName(ctx context.Context) error {
	return a.moveName(ctx, "create", "--partitions", strconv.Itoa(a.t.partitions))
}

// returnName undeletes the topic under its own name. If the command refuses because of the group,
// the consumers are stopped meanwhile, as it advises.
func (a *accident) returnName(ctx context.Context, flags ...string) error {
	attempt := func() error {
		a.update(a.names.beforeReturn)
		return a.moveName(ctx, "undelete", flags...)
	}
	refused := func(err error) bool { return errors.Is(err, errConsumersRunning) }
	err := attempt()
	if a.advised = refused(err); a.advised {
		a.closeConsumers(ctx)
		defer a.join()
		for began := time.Now(); refused(err) && time.Since(began) < a.t.timeout; {
			err = errors.Join(task.Sleep(ctx, time.Second), attempt())
		}
	}
	a.names.returned = a.mark().key
	return err
}

// moveName runs a command that changes which topic has the client's name, and waits until every
// broker knows that.
func (a *accident) moveName(ctx context.Context, verb string, flags ...string) error {
	holder := func(resp *kmsg.MetadataResponse) (id kadm.TopicID) {
		for _, t := range resp.Topics {
			if *t.Topic == a.name {
				id = t.TopicID
			}
		}
		return id
	}
	before, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, a.t.cluster.admin)
	if err != nil {
		return err
	}
	if err := a.topicCommand(ctx, verb, flags...); err != nil {
		return err
	}
	return a.t.cluster.awaitMetadata(ctx, func(resp *kmsg.MetadataResponse) error {
		if holder(resp) == holder(before) {
			return fmt.Errorf("the name is unchanged after %s", verb)
		}
		return nil
	})
}

var errConsumersRunning = errors.New("the consumers must be stopped first")

// topicCommand runs `troupe topic` for the client's topic.
func (a *accident) topicCommand(ctx context.Context, verb string, flags ...string) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	args := append([]string{"topic", verb, a.name, "--broker", a.t.cluster.layout.addresses[0][nativePort]}, flags...)
	output, err := exec.CommandContext(ctx, a.t.binary, args...).CombinedOutput()
	if err == nil {
		a.noteRemedy(string(output))
		return nil
	}
	named := strings.Contains(string(output), fmt.Sprintf("group %q", a.name)) // the first refusal must name it
	if strings.Contains(string(output), "--accept-skips") && (a.advised || named) {
		err = errConsumersRunning
	}
	return fmt.Errorf("topic %s: %w: %s", verb, err, output)
}
