package health

import (
	"slices"
	"strings"
)

// quarantinedMark separates the partitions from the cause and the remedy in a broker's problem.
const quarantinedMark = ": quarantined, "

// damageLines merges the brokers' reports of quarantined replicas into one line per cause and remedy.
type damageLines struct{ all []damageLine }

type damageLine struct {
	cause             string
	brokers, subjects []string // of the same length
}

// add takes a broker's problem, and reports whether it is about quarantined replicas.
func (d *damageLines) add(broker, problem string) bool {
	subject, cause, found := strings.Cut(problem, quarantinedMark)
	if !found {
		return false
	}
	n := slices.IndexFunc(d.all, func(l damageLine) bool { return l.cause == cause })
	if n < 0 {
		n, d.all = len(d.all), append(d.all, damageLine{cause: cause})
	}
	l := &d.all[n]
	l.brokers, l.subjects = append(l.brokers, broker), append(l.subjects, subject)
	return true
}

func (d *damageLines) lines() (all []string) {
	for _, l := range d.all {
		all = append(all, l.subject()+quarantinedMark+l.cause)
	}
	return all
}

// maxSubjects bounds a line for brokers of earlier releases, which report each replica separately.
const maxSubjects = 5

func (l *damageLine) subject() string {
	if len(l.brokers) > 1 && !slices.ContainsFunc(l.subjects, func(s string) bool { return s != l.subjects[0] }) {
		return "brokers " + strings.Join(l.brokers, ", ") + ": " + l.subjects[0]
	}
	var parts []string
	for i, broker := range l.brokers[:min(len(l.brokers), maxSubjects)] {
		parts = append(parts, "broker "+broker+": "+l.subjects[i])
	}
	if len(l.brokers) > maxSubjects {
		parts = append(parts, "and more")
	}
	return strings.Join(parts, "; ")
}
