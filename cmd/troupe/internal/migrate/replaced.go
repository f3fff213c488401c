package migrate

import (
	"context"
	"errors"

	"troupe/gateway/client"
	"troupe/gateway/tools/mirror"
)

// markReplaced stores an error for the mirrors whose name now belongs to another topic of the source, so that status and
// a failover know of it. The next run that copies such a mirror clears it.
func (r *runner) markReplaced(ctx context.Context, waiting map[string]error) error {
	var stored map[string]map[int32]mirror.Progress
	var commits []client.OffsetCommit
	for name, reason := range waiting {
		replaced, ok := errors.AsType[*conflictError](reason)
		if !ok || !isMirroring(replaced.target) {
			continue
		}
		if stored == nil {
			var err error
			if stored, err = mirror.Read(ctx, r.Target); err != nil {
				return err
			}
		}
		if p := stored[name][0]; p.Error == "" {
			p.Error = reason.Error()
			commits = append(commits, p.Commit(name, replaced.target.TopicID, 0))
		}
	}
	return r.commit(ctx, mirror.ProgressGroup, commits)
}
