package gateway

import "time"

// warnEvery is the minimum time between two log lines about the same kind of client problem, so
// that a client that keeps reconnecting for days does not fill the disk.
const warnEvery = time.Minute

// warning rate-limits the log lines about one kind of client problem. The server's lock guards it.
type warning struct {
	logged  time.Time // when the last line was logged
	clients int       // that had this problem since then
}

// count counts a client. At most once per warnEvery, it calls log with the count since the last
// call.
func (w *warning) count(log func(clients int)) {
	w.clients++
	if now := time.Now(); !now.Before(w.logged.Add(warnEvery)) {
		log(w.clients)
		w.logged, w.clients = now, 0
	}
}

// warnRateLimited is warning.count for a named kind of problem. There must be few such names.
func (s *Server) warnRateLimited(kind string, log func(clients int)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.warnings[kind] == nil {
		s.warnings[kind] = new(warning)
	}
	s.warnings[kind].count(log)
}
