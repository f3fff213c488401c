package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
)

const (
	// maxRequestWait bounds the timeout that a request may ask for.
	maxRequestWait = 2 * time.Minute
	// defaultControllerWait is for admin requests without a timeout field. It is below the time
	// that common clients wait for their response.
	defaultControllerWait = 8 * time.Second
	// controllerRetryPause is the time between two attempts to reach the catalog's leader.
	controllerRetryPause = 50 * time.Millisecond
)

// codeNotController makes admin clients refresh their metadata and retry.
const codeNotController int16 = 41

// duration converts a request's field in milliseconds.
func duration(millis int32) time.Duration { return time.Duration(millis) * time.Millisecond }

// requestTimeout converts the timeout field of a request.
func requestTimeout(millis int32) time.Duration {
	return min(duration(millis), maxRequestWait)
}

// controllerWait returns how long an admin request waits for the catalog to elect a leader.
func controllerWait(r kmsg.Request) time.Duration {
	if r, ok := r.(kmsg.TimeoutRequest); ok {
		return requestTimeout(r.Timeout())
	}
	return defaultControllerWait
}

// awaitController calls handle once the catalog has a leader that a quorum confirms. It also does
// so at the deadline and when the session closes: the handler then meets the missing leader itself,
// and call.code reports NOT_CONTROLLER.
func (s *Session) awaitController(deadline time.Duration, handle func()) {
	broker := s.cfg.Broker
	broker.Refresh(func(err error) {
		if !exchange.NoLeader(err) || s.closed.Load() || broker.Now().Elapsed+controllerRetryPause > deadline {
			s.cfg.Run(handle)
			return
		}
		broker.After(controllerRetryPause, func() { s.awaitController(deadline, handle) })
	})
}
