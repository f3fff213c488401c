package console

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// topicPage shows a topic, partition by partition.
type topicPage struct {
	*protocol.DescribeTopicResponse
	Path, At                 string
	May                      rights
	Records, Bytes           int64
	Most                     int64 // records of the partition that has most
	Brokers                  []placeColumn
	Rows                     []partitionRow
	More                     int
	Settings                 []settingRow
	UnderReplicated, Offline int
	Charts                   []*chart
	Readers                  groupTable
	Queues                   *topicQueues
	Compaction               *compactionSection
	Held                     *heldSection
	LegacyPolicy             string // see legacyPolicy
}

// placeColumn is a broker on which some partition has a replica.
type placeColumn struct {
	Node  id.Node
	Short string
	Down  bool
}

// partitionRow is a partition, and what each broker of the columns has of it.
type partitionRow struct {
	protocol.DescribedPartition
	state
	Records int64
	Problem []piece
	Places  []replicaPlace
}

// replicaPlace is a replica, or none.
type replicaPlace struct {
	Sign, Word string // leader, replica, learner, away, down; "" for none
	Lacks      int64
}

type settingRow struct {
	catalog.Value
	Shown string
}

// Bounds of a topic's page.
const (
	mostRows    = 100 // partitions; of more, those in the worst state come first
	mostColumns = 12  // brokers
)

func (v *visit) topic() error {
	view, err := v.seen()
	if err != nil {
		return err
	}
	t, err := v.describeTopic(v.topicName())
	if err != nil {
		return err
	}
	p := &topicPage{DescribeTopicResponse: t, Path: topicPath(t.Topic), At: v.at(), May: v.rightsOn(catalog.ResourceTopic, t.Topic)}
	if internal(t.TopicID) { // the broker's own, for reading only
		p.May = rights{Read: p.May.Read}
	}
	p.Compaction, p.LegacyPolicy, p.Held = compactionOf(t), v.legacyPolicy(t), heldOf(t)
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
	at := map[id.Node]int{}
	for _, n := range view.Nodes {
		if len(p.Brokers) < mostColumns && holds(t, n.Node) {
			at[n.Node] = len(p.Brokers)
			p.Brokers = append(p.Brokers, placeColumn{n.Node, v.short[n.Node], !n.Alive})
		}
	}
	for i := range t.Partitions {
		one := &t.Partitions[i]
		records := one.Records()
		p.Records, p.Bytes, p.Most = p.Records+records, p.Bytes+one.Bytes, max(p.Most, records)
		if one.Offline() {
			p.Offline++
		} else if one.UnderReplicated() {
			p.UnderReplicated++
		}
		p.Rows = append(p.Rows, partitionRow{DescribedPartition: *one, state: stateOf(one), Records: records})
	}
	if p.More = max(0, len(p.Rows)-mostRows); p.More > 0 {
		slices.SortStableFunc(p.Rows, func(a, b partitionRow) int { return cmp.Compare(b.rank, a.rank) })
		p.Rows = p.Rows[:mostRows]
	}
	for i := range p.Rows {
		row := &p.Rows[i]
		row.Problem, row.Places = sentence(row.DescribedPartition.Problem), make([]replicaPlace, len(p.Brokers))
		for _, m := range row.Members {
			if column, shown := at[m.Node]; shown {
				row.Places[column] = placeOf(m, p.Brokers[column].Down)
			}
		}
	}
	for _, s := range settingsOf(t) {
		if !t.SettingsHidden && (s.Common || s.Chosen || s.Inherited || t.Compacted && slices.Contains(compactionSettings, s.Name)) {
			p.Settings = append(p.Settings, settingRow{s, settingText(s)})
		}
	}
	return v.show("topic", &shown{Title: t.Topic, Section: "topics", Command: "topic describe " + shell(t.Topic), Live: true, Data: p})
}

// holds tells whether some partition of a topic has a replica on a broker.
func holds(t *protocol.DescribeTopicResponse, n id.Node) bool {
	for i := range t.Partitions {
		for _, m := range t.Partitions[i].Members {
			if m.Node == n {
				return true
			}
		}
	}
	return false
}

// placeOf words what a broker has of a partition.
func placeOf(m protocol.DescribedReplica, down bool) replicaPlace {
	switch {
	case down:
		return replicaPlace{"down", "broker is down", 0}
	case m.Role == "leader":
		return replicaPlace{"leader", "leader", 0}
	case m.State == "away":
		return replicaPlace{"away", "unreachable from the leader", max(0, m.Lacks)}
	case m.Role == "learner" || m.Role == "joining":
		return replicaPlace{"learner", m.Role + ": copying records from the leader", max(0, m.Lacks)}
	case m.Role == "leaving":
		return replicaPlace{"leaving", "being removed", 0}
	case m.State == "behind":
		return replicaPlace{"behind", "catching up", max(0, m.Lacks)}
	}
	return replicaPlace{"replica", "follower", 0}
}

// settingText writes a value with its unit for people, beside the one that programs read.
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

// alterTopic changes the settings of a topic that the form names. One that is left empty goes back to its default.
func (v *visit) alterTopic() error {
	change := &protocol.AlterTopicRequest{Topic: v.topicName(), Settings: map[string]string{}}
	name, value := v.form("setting"), v.form("value")
	if value == "" {
		change.Unset = []string{name}
	} else {
		change.Settings[name] = value
	}
	return v.change(change, new(protocol.AlterTopicResponse), "altered")
}

func (v *visit) addPartitions() error {
	n, err := strconv.ParseInt(v.form("partitions"), 10, 32)
	if err != nil {
		return v.again(errNoNumber, v.topic)
	}
	return v.change(&protocol.AddPartitionsRequest{Topic: v.topicName(), Partitions: int32(n)}, new(protocol.AddPartitionsResponse), "grown")
}

// deleteTopic deletes a topic whose name was typed.
func (v *visit) deleteTopic() error {
	if !v.typed(v.topicName()) {
		return v.again(&formError{"topic not deleted: the name you typed does not match the topic name"}, v.topic)
	}
	err := v.ask(v.r.Context(), &protocol.DeleteTopicRequest{Topic: v.topicName()}, new(protocol.DeleteTopicResponse))
	if err != nil {
		return v.again(err, v.topic)
	}
	return v.leave("/topics?done=deleted")
}

// change asks for a change of the topic and shows it, or why it was refused.
func (v *visit) change(request, answer protocol.Message, done string) error {
	if err := v.ask(v.r.Context(), request, answer); err != nil {
		return v.again(err, v.topic)
	}
	return v.leave(topicPath(v.topicName()) + "?done=" + done)
}
