package actors

import (
	"errors"
	"fmt"

	"troupe/actors/internal/env"
	"troupe/partitions"
)

// reportProblem publishes the partition's problem for operators, and logs it if it has changed. ""
// clears it.
func (p *partition) reportProblem(problem string) {
	switch was := p.readProblem(); {
	case problem == was:
	case problem == "":
		p.log.Info("partition recovered", "partition", p.title(p.partition), "replica", uint64(p.replica), "was", was)
	default:
		p.log.Error("partition unhealthy",
			"partition", p.title(p.partition), "replica", uint64(p.replica), "problem", problem,
			"next", p.advice())
	}
	p.setProblem(problem)
}

// advice returns an operator's next step for the present failure.
func (p *partition) advice() string {
	switch {
	case errors.Is(p.failure, partitions.ErrNewer):
		return "run the newer version of Troupe that wrote this data; nothing was changed"
	case errors.Is(p.failure, partitions.ErrDiverged):
		return "other brokers were restored from older copies; this replica is rebuilt automatically, and its log is kept"
	case p.pendingFailure != nil, p.phase == phaseQuarantined && p.seams.Peers != nil && len(p.others()) > 0:
		return "check the disk; `troupe cluster status` shows whether the other replicas can repair this one, and " +
			"the command to run if they cannot"
	case p.phase == phaseQuarantined || p.phase == phaseServing:
		return "nothing was deleted; keep the files and check the disk; then stop the broker and run `troupe log " +
			"verify` and `troupe log repair`"
	case errors.Is(p.failure, partitions.ErrDiskFull):
		return "free up disk space, or move replicas with `troupe cluster drain ID`; " +
			"the partition then resumes automatically"
	case env.IsPermanent(p.failure):
		return "the log is closed and its data is intact; report this as a bug and include the broker's log"
	}
	return "the partition is reopened automatically; check the disk if this persists"
}

func (p *partition) failureKind() string {
	switch {
	case env.IsPermanent(p.failure):
		return "stopped permanently: "
	case errors.Is(p.failure, partitions.ErrDiskFull):
		return "out of disk space: "
	}
	return "restarting: "
}

// notServingError returns the error for requests while the partition does not serve. It wraps one
// sentinel, and includes the failure only as text.
func (p *partition) notServingError() error {
	switch {
	case p.leaving():
		return p.leaveReason()
	case p.failure == nil:
		return fmt.Errorf("%w: the partition is opening", partitions.ErrNotReady)
	case env.IsPermanent(p.failure):
		return fmt.Errorf("%w: %v", partitions.ErrUnavailable, p.failure)
	}
	return fmt.Errorf("%w: the partition is restarting after an error: %v", partitions.ErrNotReady, p.failure)
}
