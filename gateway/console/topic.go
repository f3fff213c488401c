package console

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// topicPage shows a topic, partition by partition.
type topicPage struct {
	*protocol.DescribeTopicResponse
	Path, At                 string
	May                      rights
	Records, Bytes           int64
	Uncounted                int   // partitions that Records and Bytes omit
	Max                      int64 // records in the largest partition
	Brokers                  []brokerColumn
	Rows                     []partitionRow
	More                     int
	Settings                 []settingRow
	UnderReplicated, Offline int
	Deletion                 shownLoss
	Charts                   []*chart
	Readers                  groupTable
	Clients                  *clientsSection
	Queues                   *topicQueues
	Compaction               *compactionSection
	Tiering                  *tieringSection
	Held                     *heldSection
	Subjects                 *topicSubjects
	MirrorStatus             *mirror.Status
	LegacyPolicy             string // see legacyPolicy
}

// brokerColumn is a broker that has a replica of some partition.
type brokerColumn struct {
	Node  id.Node
	Short string
	Down  bool
}

// partitionRow is a partition, with one cell per broker column.
type partitionRow struct {
	protocol.DescribedPartition
	state
	Records int64
	Counted bool // Records and Bytes are known
	Problem []piece
	Places  []replicaCell
}

// replicaCell is a partition's replica on one broker, or is empty.
type replicaCell struct {
	Sign, Word string // leader, replica, learner, away, down; "" for none
	Lacks      int64
}

type settingRow struct {
	catalog.Value
	Shown string
}

// Limits of a topic's page.
const (
	maxRows    = 100 // partitions; if there are more, the least healthy come first
	maxColumns = 12  // brokers
)

func (v *visit) topic() error {
	view, err := v.clusterView()
	if err != nil {
		return err
	}
	t, err := v.describeTopic(v.topicName())
	if err != nil {
		return err
	}
	p := &topicPage{DescribeTopicResponse: t, Path: topicPath(t.Topic), At: v.brokerFlag(), May: v.rightsOn(catalog.ResourceTopic, t.Topic)}
	if internal(t.TopicID) { // internal topics are read-only
		p.May = rights{Read: p.May.Read}
	}
	p.MirrorStatus, p.May.Write = v.mirrorStatus(t), p.May.Write && t.Mirror != protocol.RestoreLoading
	p.Compaction, p.LegacyPolicy, p.Held = compactionOf(t), v.legacyPolicy(t), heldOf(t)
	p.Tiering, p.Subjects = v.tiering(t), v.subjectsSection(t.Topic)
	whole := loss.OfTopic(t)
	p.Clients, p.Uncounted, p.Deletion = v.clientsOf(t.Topic), whole.Uncounted, v.showLoss(whole)
	if p.Readers, err = v.topicGroups(t.Topic); err != nil {
		return err
	}
	if p.Queues, err = v.queuesOf(t.Topic); err != nil {
		return err
	}
	if !internal(t.TopicID) {
		p.Charts = []*chart{v.throughputChart(t.Topic)}
	}
	if len(p.Readers.Groups) > 0 {
		p.Charts = append(p.Charts, v.lagChart("", t.Topic))
	}
	v.addPartitionRows(p, view)
	for _, s := range loss.Settings(t).Values() {
		if p.shows(s) {
			p.Settings = append(p.Settings, settingRow{s, settingText(s)})
		}
	}
	return v.show("topic", &pageData{
		Title: t.Topic, Section: "topics", Command: "topic describe " + shell(t.Topic), Live: true, Notice: v.settingsNotice(t), Data: p,
	})
}

// addPartitionRows fills in the table of partitions and its totals.
func (v *visit) addPartitionRows(p *topicPage, view *protocol.DescribeClusterResponse) {
	t := p.DescribeTopicResponse
	at := map[id.Node]int{}
	for _, n := range view.Nodes {
		if len(p.Brokers) < maxColumns && hasReplicaOn(t, n.Node) {
			at[n.Node] = len(p.Brokers)
			p.Brokers = append(p.Brokers, brokerColumn{n.Node, v.short[n.Node], !n.Alive})
		}
	}
	for i := range t.Partitions {
		one := &t.Partitions[i]
		records := one.Records()
		p.Records, p.Bytes, p.Max = p.Records+records, p.Bytes+one.Bytes, max(p.Max, records)
		if one.Offline() && !one.CutOff {
			p.Offline++
		} else if one.UnderReplicated() {
			p.UnderReplicated++
		}
		p.Rows = append(p.Rows, partitionRow{DescribedPartition: *one, state: stateOf(one), Records: records, Counted: loss.Counted(one)})
	}
	p.More = max(0, len(p.Rows)-maxRows)
	if p.More > 0 {
		slices.SortStableFunc(p.Rows, func(a, b partitionRow) int { return cmp.Compare(b.rank, a.rank) })
		p.Rows = p.Rows[:maxRows]
	}
	for i := range p.Rows {
		row := &p.Rows[i]
		row.Problem, row.Places = sentence(row.DescribedPartition.Problem), make([]replicaCell, len(p.Brokers))
		for _, m := range row.Members {
			if column, shown := at[m.Node]; shown {
				row.Places[column] = cellOf(m, p.Brokers[column].Down)
			}
		}
	}
}

// settingsNotice confirms a creation or a change of settings, and says how the topic's durations are read.
// It returns "" after anything else.
func (v *visit) settingsNotice(t *protocol.DescribeTopicResponse) string {
	done := v.r.URL.Query().Get("done")
	if done != "created" && done != "altered" {
		return ""
	}
	notice := notices[done]
	for _, line := range loss.Durations(catalog.Settings(), t.Settings) {
		notice += " " + line + "."
	}
	return notice
}

// Protected reports whether the topic is known to be protected.
func (p *topicPage) Protected() bool { return loss.Settings(p.DescribeTopicResponse).Protected() }

// shows reports whether the page lists a setting.
func (p *topicPage) shows(s catalog.Value) bool {
	return !p.SettingsHidden && (s.Common || s.Chosen || s.Inherited ||
		p.Compacted && slices.Contains(compactionSettings, s.Name) ||
		p.Tiering != nil && slices.Contains(tieringSettings, s.Name))
}

// hasReplicaOn reports whether any partition of a topic has a replica on a broker.
func hasReplicaOn(t *protocol.DescribeTopicResponse, n id.Node) bool {
	for i := range t.Partitions {
		for _, m := range t.Partitions[i].Members {
			if m.Node == n {
				return true
			}
		}
	}
	return false
}

// cellOf describes a replica's role and state.
func cellOf(m protocol.DescribedReplica, down bool) replicaCell {
	switch {
	case down:
		return replicaCell{"down", "broker is down", 0}
	case m.Role == "leader":
		return replicaCell{"leader", "leader", 0}
	case m.State == "away":
		return replicaCell{"away", "unreachable from the leader", max(0, m.Lacks)}
	case m.Role == "learner" || m.Role == "joining":
		return replicaCell{"learner", m.Role + ": copying records from the leader", max(0, m.Lacks)}
	case m.Role == "leaving":
		return replicaCell{"leaving", "being removed", 0}
	case m.State == "behind":
		return replicaCell{"behind", "catching up", max(0, m.Lacks)}
	}
	return replicaCell{"replica", "follower", 0}
}

// settingText formats a setting's value with its unit, for display beside the raw value.
func settingText(s catalog.Value) string {
	n, err := strconv.ParseInt(s.Value, 10, 64)
	switch {
	case err != nil || s.Unit == "count" || s.Unit == "name":
		return s.Value
	case n == -1 || n == math.MaxInt64:
		return "unlimited"
	case n < 0:
		return s.Value
	case s.Unit == "bytes":
		return size(n)
	}
	return spanMillis(n)
}

// alterTopic changes the topic setting in the form. An empty value resets it to the default.
func (v *visit) alterTopic() error {
	if v.recreated(v.topicName()) {
		return v.redisplay(errRecreated, v.topic)
	}
	change := &protocol.AlterTopicRequest{Topic: v.topicName(), Settings: map[string]string{}}
	name, value := v.form("setting"), v.form("value")
	if value == "" {
		change.Unset = []string{name}
	} else {
		change.Settings[name] = value
	}
	change.TopicID = v.topicID(change.Topic)
	confirmed := v.typed(change.Topic) && v.form("topic-id") == fmt.Sprintf("%d", change.TopicID)
	if !confirmed || v.boundsLoss() {
		l, err := v.lossOf(change)
		if err != nil {
			return v.redisplay(err, v.topic)
		}
		if !l.None() && (!confirmed || v.setFormError(v.checkLoss(l))) {
			return v.confirmLoss(change, l)
		}
	}
	return v.change(change, new(protocol.AlterTopicResponse), "altered")
}

func (v *visit) addPartitions() error {
	if v.recreated(v.topicName()) {
		return v.redisplay(errRecreated, v.topic)
	}
	n, err := strconv.ParseInt(v.form("partitions"), 10, 32)
	if err != nil {
		return v.redisplay(errNoNumber, v.topic)
	}
	return v.change(&protocol.AddPartitionsRequest{Topic: v.topicName(), Partitions: int32(n)}, new(protocol.AddPartitionsResponse), "grown")
}

// deleteTopic deletes a topic whose name was typed.
func (v *visit) deleteTopic() error {
	if !v.typed(v.topicName()) {
		return v.redisplay(&formError{"topic not deleted: the name you typed does not match the topic name"}, v.topic)
	}
	req := &protocol.DeleteTopicRequest{Topic: v.topicName(), Purge: v.form("purge") != ""}
	if shown := v.form("topic-id"); shown != "" {
		if req.TopicID = v.topicID(req.Topic); shown != fmt.Sprintf("%d", req.TopicID) {
			return v.redisplay(&formError{"topic not deleted: it was created again after you opened its page"}, v.topic)
		}
	}
	if v.boundsLoss() {
		t, err := v.describeTopic(req.Topic)
		if err == nil {
			err = v.checkLoss(loss.OfTopic(t))
		}
		if err != nil {
			return v.redisplay(err, v.topic)
		}
	}
	if err := v.request(v.r.Context(), req, new(protocol.DeleteTopicResponse)); err != nil {
		return v.redisplay(err, v.topic)
	}
	return v.redirect("/topics?done=deleted")
}

// change sends a request that modifies the topic, and then shows the topic or the error.
func (v *visit) change(req, resp protocol.Message, done string) error {
	if err := v.request(v.r.Context(), req, resp); err != nil {
		return v.redisplay(err, v.topic)
	}
	return v.redirect(topicPath(v.topicName()) + "?done=" + done)
}
