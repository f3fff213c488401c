package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"troupe/cmd/internal/launch"
)

// convertStreams runs an exactly-once job on a fifth of the access log at a time: with the classic
// protocol, as a streams group, with the classic protocol again, and as a streams group before and
// after a restore into a new cluster. Its counts must be exact after each run.
func convertStreams(ctx context.Context, t *trial) (string, error) {
	j, err := groupVisits.newJob(t)
	if err != nil {
		return "", err
	}
	if err := j.createInput(ctx); err != nil {
		return "", err
	}
	part := len(j.lines) / 5
	for i, protocol := range []groupProtocol{classicProtocol, streamsProtocol, classicProtocol, streamsProtocol} {
		j.protocol = protocol
		j.logf("running with group.protocol=%s", protocol)
		if _, err := j.aggregate(ctx, fmt.Sprint(i+1, "-", protocol), part); err != nil {
			return "", fmt.Errorf("run %d, with group.protocol=%s: %w", i+1, protocol, err)
		}
	}
	if err := j.write(ctx, part/2); err != nil { // The backup has input that the job has not processed.
		return "", err
	}
	if err := errors.Join(t.restoreIntoNewCluster(ctx), os.RemoveAll(j.stateDir(onlyInstance))); err != nil {
		return "", err
	}
	restored, err := j.aggregate(ctx, "5-restored", len(j.lines)-j.written)
	if err != nil {
		return "", fmt.Errorf("after the restore: %w", err)
	}
	return fmt.Sprintf("all %d counts are correct after 3 conversions and a restore; its changelog had %d records",
		len(j.want), restored), nil
}

// restoreIntoNewCluster backs up the cluster, replaces it with an empty one, and restores the
// backup.
func (t *trial) restoreIntoNewCluster(ctx context.Context) error {
	troupe := func(args ...string) error {
		args = append(args, "--broker", t.cluster.layout.addresses[0][nativePort])
		return launch.Run(exec.CommandContext(ctx, t.binary, args...))
	}
	t.logf("restoring a backup into a new cluster")
	if err := errors.Join(troupe("backup", t.file("backup")), t.cluster.close()); err != nil {
		return err
	}
	next, err := startCluster(ctx, t.cluster.system, t.cluster.layout, t.port)
	if err != nil {
		return err
	}
	t.cluster = next
	if err := troupe("restore", t.file("backup")); err != nil {
		return err
	}
	return troupe("restore", "confirm")
}
