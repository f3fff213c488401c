package console

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
	"troupe/partitions/catalog"
)

// Bounds of a table of queues. Each row takes a request to every partition of the queue.
const (
	maxQueueRows = 100
	// queueTableTime is the time after which the remaining rows are shown without counts.
	queueTableTime = 2 * time.Second
)

// queueTable lists queues on their own page, or on that of a topic.
type queueTable struct {
	Rows []queueRow
	More int
}

type queueRow struct {
	protocol.QueueInfo
	queueSum
	Path  string
	Known bool // queueSum is valid
}

// queueSum adds up partitions of a queue.
type queueSum struct {
	protocol.QueuePartition
	Partitions, Offline int
	Unstarted           int64 // see protocol.QueuePartition.Uncounted
}

// sumQueue adds up the partitions of a topic, or of all topics if that is empty.
func sumQueue(partitions []protocol.QueuePartition, topic string) (s queueSum) {
	s.OldestAgeMillis = -1
	for i := range partitions {
		p := &partitions[i]
		if topic != "" && p.Topic != topic {
			continue
		}
		s.Partitions++
		if p.Err != nil {
			s.Offline++
			continue
		}
		s.Started, s.OldestAgeMillis = s.Started || p.Started, max(s.OldestAgeMillis, p.OldestAgeMillis)
		s.Limit, s.Problem, s.Blocked = cmp.Or(s.Limit, p.Limit), cmp.Or(s.Problem, p.Problem), s.Blocked || p.Blocked
		s.Waiting, s.Locked, s.Delayed, s.Dead = s.Waiting+p.Waiting, s.Locked+p.Locked, s.Delayed+p.Delayed, s.Dead+p.Dead
		s.Accepted, s.Released, s.Expired = s.Accepted+p.Accepted, s.Released+p.Released, s.Expired+p.Expired
		s.Rejected, s.Exhausted = s.Rejected+p.Rejected, s.Exhausted+p.Exhausted
		s.DeadLettered, s.Redriven, s.Trimmed = s.DeadLettered+p.DeadLettered, s.Redriven+p.Redriven, s.Trimmed+p.Trimmed
		s.Kept, s.Unstarted = s.Kept+p.Kept, s.Unstarted+p.Uncounted()
		if p.Schedule != nil {
			s.addSchedule(p.Schedule)
		}
	}
	return s
}

func (s *queueSum) addSchedule(p *protocol.QueueSchedule) {
	s.Schedule = cmp.Or(s.Schedule, new(protocol.QueueSchedule))
	sum := s.Schedule
	sum.Scheduled, sum.HeldBytes = sum.Scheduled+p.Scheduled, sum.HeldBytes+p.HeldBytes
	sum.OverdueMillis, sum.Blocked = max(sum.OverdueMillis, p.OverdueMillis), cmp.Or(sum.Blocked, p.Blocked)
	if p.NextDue != 0 && (sum.NextDue == 0 || p.NextDue < sum.NextDue) {
		sum.NextDue = p.NextDue
	}
}

// overdueAfter is how late a scheduled record must be for the state of its queue to show that.
const overdueAfter = time.Minute

// Failed returns how many records have failed permanently, as `troupe queue list` does.
func (s queueSum) Failed() int64 { return s.Rejected + s.Exhausted }

// keptLoss returns the dead records that a deletion of the queue gives up.
func (s queueSum) keptLoss() loss.Loss { return loss.Loss{Records: s.Kept, Uncounted: s.Offline} }

// State returns the worst state among the partitions.
func (s queueSum) State() state {
	switch {
	case s.Offline > 0:
		return state{Sign: "bad", Word: "unavailable", rank: 5}
	case s.Problem != "":
		return state{Sign: "bad", Word: "dead letters blocked", rank: 4}
	case s.Limit != "":
		return state{Sign: "warn", Word: "at a limit", rank: 3}
	case s.Schedule != nil && s.Schedule.Blocked != "":
		return state{Sign: "bad", Word: "schedule blocked", rank: 4}
	case s.Schedule != nil && s.Schedule.OverdueMillis >= overdueAfter.Milliseconds():
		return state{Sign: "warn", Word: "overdue", rank: 3}
	case s.Blocked:
		return state{Sign: "warn", Word: "behind an open transaction", rank: 3}
	case s.Kept > 0:
		return state{Sign: "warn", Word: "keeps dead records", rank: 3}
	case s.Locked > 0:
		return state{Sign: "busy", Word: "working", rank: 2}
	case s.Waiting+s.Delayed+s.Dead > 0:
		return state{Sign: "off", Word: "waiting", rank: 2}
	case s.Schedule != nil && s.Schedule.Scheduled > 0:
		return state{Sign: "good", Word: "scheduled", rank: 1}
	case !s.Started || s.Unstarted > 0:
		return state{Sign: "off", Word: "not started"}
	}
	return state{Sign: "good", Word: "drained", rank: 1}
}

// Age returns the age of the oldest unfinished record.
func (s queueSum) Age() string {
	if s.OldestAgeMillis < 0 {
		return "–"
	}
	return spanMillis(s.OldestAgeMillis)
}

func queuePath(name string) string { return pathWithName("/queue", name) }

// listQueues returns the queues that the user may describe.
func (v *visit) listQueues() ([]protocol.QueueInfo, error) {
	resp := new(protocol.ListQueuesResponse)
	err := v.request(v.r.Context(), &protocol.ListQueuesRequest{}, resp)
	return resp.Queues, err
}

// tabulateQueues describes queues, in one topic or in all if that is empty.
func (v *visit) tabulateQueues(all []protocol.QueueInfo, topic string) (t queueTable, err error) {
	t.More = max(0, len(all)-maxQueueRows)
	deadline := time.Now().Add(queueTableTime)
	for _, q := range all[:len(all)-t.More] {
		row, resp := queueRow{QueueInfo: q, Path: queuePath(q.Queue)}, new(protocol.DescribeQueueResponse)
		if time.Now().Before(deadline) {
			switch err := v.request(v.r.Context(), &protocol.DescribeQueueRequest{Queue: q.Queue}, resp); {
			case err == nil:
				row.queueSum, row.Known = sumQueue(resp.Partitions, topic), true
			case errors.Is(err, protocol.CodeUnknownQueue):
				continue
			case !rejected(err):
				return t, err
			}
		}
		t.Rows = append(t.Rows, row)
	}
	return t, nil
}

// queuesPage lists the queues.
type queuesPage struct {
	queueTable
	Filter, At string
	Total      int
}

func (v *visit) queues() error {
	all, err := v.listQueues()
	if err != nil {
		return err
	}
	p := &queuesPage{Filter: v.r.URL.Query().Get("q"), Total: len(all), At: v.brokerFlag()}
	all = slices.DeleteFunc(all, func(q protocol.QueueInfo) bool { return !strings.Contains(q.Queue, p.Filter) })
	if p.queueTable, err = v.tabulateQueues(all, ""); err != nil {
		return err
	}
	return v.show("queues", &pageData{Title: "Queues", Section: "queues", Command: "queue list", Live: true, Data: p})
}

// topicQueues is the section of a topic's page about queues.
type topicQueues struct {
	queueTable
	Sources []queueRow // queues whose dead-letter topic this is; without counts
}

// queuesOf returns nil if no queue uses the topic.
func (v *visit) queuesOf(topic string) (*topicQueues, error) {
	if v.broker.Catalog().Queues.Len() == 0 {
		return nil, nil
	}
	all, err := v.listQueues()
	if err != nil {
		return nil, err
	}
	var s topicQueues
	for _, q := range all {
		if q.Settings[catalog.QueueDeadLetterTopic] == topic && len(s.Sources) < maxQueueRows {
			s.Sources = append(s.Sources, queueRow{QueueInfo: q, Path: queuePath(q.Queue)})
		}
	}
	all = slices.DeleteFunc(all, func(q protocol.QueueInfo) bool { return !slices.Contains(q.Topics, topic) })
	if s.queueTable, err = v.tabulateQueues(all, topic); err != nil || len(s.Rows)+len(s.Sources) == 0 {
		return nil, err
	}
	return &s, nil
}

// queuePage shows one queue.
type queuePage struct {
	*protocol.DescribeQueueResponse
	Total           queueSum
	Rows            []queueSum
	More            int
	SettingRows     []queueSetting
	DeadLetterTopic string
	May             rights
	At              string

	Deletion shownLoss
	Letters  *letterTable // nil without a dead-letter topic or kept records

	Reset, Redrive, Chosen, Delete string // addresses of the forms
	queueForms
}

type queueSetting struct {
	Name, Value, Shown string
	Set                bool
}

func (v *visit) queue() error { return v.describeQueue(v.r.URL.Query().Get("name"), queueForms{}) }

func (v *visit) describeQueue(name string, forms queueForms) error {
	q := new(protocol.DescribeQueueResponse)
	if err := v.request(v.r.Context(), &protocol.DescribeQueueRequest{Queue: name}, q); err != nil {
		return err
	}
	p := &queuePage{
		DescribeQueueResponse: q, Total: sumQueue(q.Partitions, ""), SettingRows: queueSettings(q), queueForms: forms,
		DeadLetterTopic: q.Settings[catalog.QueueDeadLetterTopic], May: v.rightsOn(catalog.ResourceGroup, name), At: v.brokerFlag(),
		Reset: pathWithName("/queue/reset", name), Redrive: pathWithName("/queue/redrive", name), Delete: pathWithName("/queue/delete", name),
		Chosen: pathWithName("/queue/letters", name),
	}
	p.Deletion = v.showLoss(p.Total.keptLoss())
	if hidden := len(p.SettingRows) == 0; p.DeadLetterTopic != "" || p.Total.Kept > 0 || hidden {
		letters, err := v.pendingLetters(name, p.May.Read)
		if err != nil {
			return err
		}
		if !hidden || letters.Problem == "" { // the error could reveal a hidden setting
			p.Letters = letters
		}
	}
	for _, partition := range q.Partitions {
		row := queueSum{QueuePartition: partition}
		if partition.Err != nil {
			row.Offline = 1
		}
		p.Rows = append(p.Rows, row)
	}
	p.More = max(0, len(p.Rows)-maxRows)
	if p.More > 0 {
		slices.SortStableFunc(p.Rows, func(a, b queueSum) int {
			return cmp.Or(cmp.Compare(b.State().rank, a.State().rank), cmp.Compare(b.Waiting, a.Waiting))
		})
		p.Rows = p.Rows[:maxRows]
	}
	return v.show("queue", &pageData{
		Title: name, Section: "queues", Command: "queue describe " + shell(name), Live: true, Data: p,
	})
}

func queueSettings(q *protocol.DescribeQueueResponse) (rows []queueSetting) {
	all := map[string]string{}
	maps.Copy(all, q.Defaults)
	maps.Copy(all, q.Settings)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		row := queueSetting{Name: name, Value: all[name], Shown: cmp.Or(all[name], "none")}
		_, row.Set = q.Settings[name]
		if strings.HasSuffix(name, ".ms") {
			row.Shown = settingText(catalog.Value{Value: row.Value})
		}
		rows = append(rows, row)
	}
	return rows
}
