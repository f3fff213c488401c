package mirror

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"troupe/gateway/protocol"
)

// State summarizes a mirrored topic in one word.
type State string

// The states.
const (
	Mirroring State = "mirroring"
	Blocked   State = "blocked"  // the copy waits for an open transaction in the source
	Stale     State = "stale"    // `migrate run` has not reported recently, so the lag may be higher
	Unknown   State = "unknown"  // a partition has no progress, or the user may not read it
	Stopped   State = "stopped"  // the copy has reported an error
	CutOver   State = "cut-over" // the topic accepts writes, and waits for `restore confirm`
)

// Status is the progress of all partitions of a mirrored topic.
type Status struct {
	State State `json:"state"`
	// Lag is the number of offsets that were not copied at the last report. It is nil if that is
	// unknown, and after the cut-over.
	Lag *int64 `json:"lag"`
	// AgeMillis is the age of the oldest partition's report. It is nil if Lag is.
	AgeMillis *int64 `json:"age_ms"`
	// Lost is the number of offsets that the source deleted before they were copied, until
	// retention has passed them.
	Lost   int64  `json:"lost_offsets"`
	Error  string `json:"error,omitempty"`  // of the first partition that has one
	Source string `json:"source,omitempty"` // as in Progress
}

// StatusOf summarizes a topic. phase is its protocol.MetadataTopic.Mirror. It returns nil if the topic
// is not a mirror.
func StatusOf(phase string, partitions int, progress map[int32]Progress, now time.Time) *Status {
	if phase == "" {
		return nil
	}
	s := &Status{State: Mirroring, Source: progress[0].Source}
	var lag int64
	var age time.Duration
	complete := true
	for n := range int32(partitions) {
		p, found := progress[n]
		if !found {
			complete = false
			continue
		}
		lag, age = lag+p.Lag(), max(age, now.Sub(p.Updated))
		for _, g := range p.OpenGaps() {
			s.Lost += int64(g.Next - g.First)
		}
		if p.Blocked {
			s.State = Blocked
		}
		if p.Error != "" && s.Error == "" {
			s.Error = fmt.Sprintf("partition %d: %s", n, p.Error)
		}
	}
	if phase != protocol.RestoreLoading {
		s.State = CutOver
		return s
	}
	if complete {
		s.Lag, s.AgeMillis = &lag, new(age.Milliseconds())
	}
	switch {
	case s.Error != "":
		s.State = Stopped
	case !complete:
		s.State = Unknown
	case age > StaleAfter:
		s.State = Stale
	}
	return s
}

// Statuses returns the status of each mirror among the topics, by name. It calls read only if there is
// a mirror. If read fails, their states are Unknown.
func Statuses(topics []protocol.MetadataTopic, read func() ([]protocol.GroupOffset, error),
	now time.Time) map[string]*Status {
	if !slices.ContainsFunc(topics, func(t protocol.MetadataTopic) bool { return t.Mirror != "" }) {
		return nil
	}
	var progress map[string]map[int32]Progress
	if offsets, err := read(); err == nil {
		progress = Decode(offsets)
	}
	all := map[string]*Status{}
	for _, t := range topics {
		if s := StatusOf(t.Mirror, len(t.Partitions), progress[t.Topic], now); s != nil {
			all[t.Topic] = s
		}
	}
	return all
}

// Summary returns a few words for a table, such as "stale (lag 1,200 as of 5m0s ago)".
func (s *Status) Summary() string {
	text := "lag unknown"
	if s.Lag != nil {
		text = "lag " + humanize.Comma(*s.Lag)
	}
	switch s.State {
	case CutOver:
		text = "cut over"
	case Stale:
		age := (time.Duration(*s.AgeMillis) * time.Millisecond).Round(time.Second)
		text = fmt.Sprintf("stale (%s as of %v ago)", text, age)
	case Blocked, Stopped:
		text += " (" + string(s.State) + ")"
	}
	if s.Lost > 0 {
		text += ", " + humanize.Comma(s.Lost) + " lost"
	}
	return text
}

// Halted reports whether the copy is known not to be running.
func (s *Status) Halted() bool { return s.State == Stopped || s.State == Stale }

// Explanation returns what the state means and the next step, with commands in backquotes. It does not
// include Error, which is text from outside.
func (s *Status) Explanation() string {
	const readOnly = "the topic is read-only until `troupe migrate cutover`"
	switch s.State {
	case CutOver:
		return "the topic accepts writes; retention is suspended until `troupe restore confirm`"
	case Stale:
		return "`troupe migrate run` is down or cannot reach the source, so the lag may be higher; " + readOnly
	case Unknown:
		return "`troupe migrate run` has not reported, or you may not describe group " + ProgressGroup + "; " + readOnly
	case Blocked:
		return "the copy waits for an open transaction in the source; " + readOnly
	case Stopped:
		return "the copy has stopped; run `troupe migrate status`"
	}
	return readOnly
}

// Notices returns at most five lines about a cluster's mirrors: their total lag, and those that need
// attention. Brokers report the ones that only wait for confirmation.
func Notices(all map[string]*Status) []string { return slices.Concat(Assess(all)) }

// Assess divides the lines of Notices into information, and warnings about copies that have stopped or
// lost records.
func Assess(all map[string]*Status) (notices, warnings []string) {
	var loading, stale, unknown, failed, lost []string
	var lag int64
	for name, s := range all {
		if s.State != CutOver {
			loading = append(loading, name)
		}
		if s.Lag != nil {
			lag += *s.Lag
		}
		if s.Lost > 0 && s.State != CutOver { // the cut-over has accepted the gaps
			lost = append(lost, name)
		}
		switch {
		case s.Error != "":
			failed = append(failed, name)
		case s.State == Stale:
			stale = append(stale, name)
		case s.State == Unknown:
			unknown = append(unknown, name)
		}
	}
	bound := ""
	if len(stale)+len(unknown)+len(failed) > 0 {
		bound = "at least "
	}
	add := func(list *[]string, names []string, text string) {
		if len(names) > 0 {
			*list = append(*list, strings.Replace(text, "TOPICS", topicsText(names), 1))
		}
	}
	add(&notices, loading, "mirroring TOPICS with a total lag of "+bound+humanize.Comma(lag)+
		"; mirrors are read-only until `troupe migrate cutover`")
	add(&warnings, stale, "the lag of TOPICS is stale: `troupe migrate run` is down or cannot reach the source")
	add(&notices, unknown, "the lag of TOPICS is unknown: `troupe migrate run` has not reported, or you may not "+
		"describe group "+ProgressGroup)
	add(&warnings, failed, "the migration of TOPICS has reported an error; run `troupe migrate status`")
	add(&warnings, lost, "the source deleted records of TOPICS before they were copied; run `troupe migrate status`")
	return notices, warnings
}

// topicsText counts the topics and names the first few. It sorts names.
func topicsText(names []string) string {
	const shown = 5
	slices.Sort(names)
	list := strings.Join(names[:min(len(names), shown)], ", ")
	if len(names) > shown {
		list += ", ..."
	}
	return english.Plural(len(names), "topic", "") + " (" + list + ")"
}
