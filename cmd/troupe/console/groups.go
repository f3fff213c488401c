package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// groupsPage lists the groups of consumers.
type groupsPage struct {
	Filter          string
	Groups          []groupRow
	Total, Matching int
	More            int
	Most            int64
	At              string
}

type groupRow struct {
	protocol.ListedGroup
	Path  string
	Sign  string
	Lag   int64
	Known bool
}

// groupsShown is how many groups a page lists, and asks for their lag.
const groupsShown = 100

func (v *visit) groups() error {
	if _, err := v.seen(); err != nil {
		return err
	}
	all := new(protocol.ListGroupsResponse)
	if err := v.ask(v.r.Context(), &protocol.ListGroupsRequest{}, all); err != nil && !(errors.Is(err, protocol.CodeUnavailable) && v.mend(err)) {
		return err
	}
	p := &groupsPage{Filter: v.r.URL.Query().Get("q"), Total: len(all.Groups), At: v.at()}
	all.Groups = slices.DeleteFunc(all.Groups, func(g protocol.ListedGroup) bool { return !strings.Contains(g.Group, p.Filter) })
	p.Matching, p.More = len(all.Groups), max(0, len(all.Groups)-groupsShown)
	for _, g := range all.Groups[:min(len(all.Groups), groupsShown)] {
		row := groupRow{ListedGroup: g, Path: groupPath(g.Group), Sign: map[string]string{"stable": "good", "empty": "off"}[g.State]}
		row.Sign = cmp.Or(row.Sign, "busy")
		lags, err := v.lags(g.Group, nil)
		if err == nil {
			row.Known = true
			for _, l := range lags {
				row.Lag += max(0, l.Lag)
			}
			p.Most = max(p.Most, row.Lag)
		} else if refusal := (*protocol.Error)(nil); !errors.As(err, &refusal) {
			return err
		}
		p.Groups = append(p.Groups, row)
	}
	return v.show("groups", &shown{
		Title: "Consumer groups", Section: "groups", Command: "group list", Live: true, Data: p,
	})
}

func groupPath(name string) string { return named("/group", name) }

// named leads to a page about a group or a user. The name is part of the query: it may be anything, also what a path cannot hold.
func named(path, name string) string { return path + "?" + url.Values{"name": {name}}.Encode() }

// lagRow is how far a group is in a partition.
type lagRow struct {
	Topic                 string
	Partition             int32
	Committed, Start, End id.Offset
	Lag                   int64  // records to read; -1: nothing was committed
	Member                string // who reads it
	When                  id.Timestamp
	To                    id.Offset // where a reset leads
}

// lags tells how far a group has come in every partition in which it has committed, or that a member reads.
func (v *visit) lags(group string, members []protocol.GroupMember) ([]*lagRow, error) {
	offsets := new(protocol.GroupOffsetsResponse)
	if err := v.ask(v.r.Context(), &protocol.GroupOffsetsRequest{Group: group}, offsets); err != nil {
		return nil, err
	}
	type spot struct {
		topic     string
		partition int32
	}
	known, rows := map[spot]*lagRow{}, []*lagRow{}
	at := func(topic string, partition int32) *lagRow {
		s := spot{topic, partition}
		if known[s] == nil {
			known[s] = &lagRow{Topic: topic, Partition: partition, Committed: protocol.NoOffset, End: protocol.NoOffset, Lag: -1, When: protocol.NoTimestamp}
			rows = append(rows, known[s])
		}
		return known[s]
	}
	for _, o := range offsets.Offsets {
		row := at(o.Topic, o.Partition)
		row.Committed, row.When = o.Offset, o.Time
	}
	for _, m := range members {
		for _, p := range m.Partitions {
			for _, number := range p.Partitions {
				at(p.Topic, number).Member = cmp.Or(m.Instance, m.Client, m.Member)
			}
		}
	}
	slices.SortFunc(rows, func(a, b *lagRow) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return rows, v.ends(rows)
}

// mostAskedAtOnce is of how many partitions the ends are asked in one request.
const mostAskedAtOnce = 1000

// ends asks the leaders where the partitions end.
func (v *visit) ends(rows []*lagRow) error {
	for part := range slices.Chunk(rows, mostAskedAtOnce) {
		request, answer := &protocol.ListOffsetsRequest{}, new(protocol.ListOffsetsResponse)
		for _, r := range part {
			request.Partitions = append(request.Partitions, protocol.OffsetPartition{Topic: r.Topic, Partition: r.Partition, At: protocol.OffsetLatest})
		}
		if err := v.ask(v.r.Context(), request, answer); err != nil {
			return err
		}
		for i, r := range part {
			if e := &answer.Partitions[i]; e.Err == nil {
				r.Start, r.End = e.LogStart, e.HighWatermark
				if r.Committed != protocol.NoOffset {
					r.Lag = max(0, partitions.Between(max(r.Committed, r.Start), r.End))
				}
			}
		}
	}
	return nil
}

// groupPage is one group.
type groupPage struct {
	*protocol.DescribeGroupResponse
	Name, Sign  string
	Reset       string // addresses of the forms
	Delete      string
	Rows        []*lagRow
	Lag, Most   int64
	Topics      []string
	To, Topic   string // of the form that resets
	Rehearsed   bool   // Rows tell where a reset would lead
	MemberTexts []memberRow
	May         rights
}

type memberRow struct {
	protocol.GroupMember
	Reads int
}

func (v *visit) group() error { return v.describeGroup(v.r.URL.Query().Get("name"), "", "", nil) }

// describeGroup shows a group, and where a reset would lead if one is rehearsed.
func (v *visit) describeGroup(name, to, topic string, rehearsed []*lagRow) error {
	if _, err := v.seen(); err != nil {
		return err
	}
	g := new(protocol.DescribeGroupResponse)
	if err := v.ask(v.r.Context(), &protocol.DescribeGroupRequest{Group: name}, g); err != nil {
		return err
	}
	rows, err := v.lags(name, g.Members)
	if err != nil {
		return err
	}
	p := &groupPage{DescribeGroupResponse: g, Name: name, Rows: rows, To: to, Topic: topic, Sign: "busy",
		Reset: named("/group/reset", name), Delete: named("/group/delete", name), May: v.rightsOn(catalog.ResourceGroup, name)}
	switch g.State {
	case "stable":
		p.Sign = "good"
	case "empty":
		p.Sign = "off"
	}
	for _, r := range rows {
		p.Lag, p.Most = p.Lag+max(0, r.Lag), max(p.Most, r.Lag)
		if !slices.Contains(p.Topics, r.Topic) {
			p.Topics = append(p.Topics, r.Topic)
		}
	}
	if rehearsed != nil {
		p.Rows, p.Rehearsed = rehearsed, true
	}
	for _, m := range g.Members {
		row := memberRow{GroupMember: m}
		for _, t := range m.Partitions {
			row.Reads += len(t.Partitions)
		}
		p.MemberTexts = append(p.MemberTexts, row)
	}
	return v.show("group", &shown{Title: name, Section: "groups", Command: "group describe " + shell(name), Live: rehearsed == nil, Data: p})
}

// resetGroup has a group go on from somewhere else. Until its name was typed, it shows where that would be.
func (v *visit) resetGroup() error {
	name, to, topic := v.r.URL.Query().Get("name"), v.form("to"), v.r.PostFormValue("topic")
	rows, err := v.targets(name, to, topic)
	if err == nil && v.typed(name) {
		if err = v.commit(name, rows); err == nil {
			return v.leave(groupPath(name) + "&done=reset")
		}
	}
	if err != nil {
		return v.again(err, func() error { return v.describeGroup(name, to, topic, nil) })
	}
	if v.r.PostFormValue("typed") != "" {
		v.mend(&formError{"offsets not reset: the name you typed does not match the group name"})
	}
	return v.describeGroup(name, to, topic, rows)
}

// targets finds where a group is to go on in each partition that it has read, of one topic or of all.
func (v *visit) targets(group, to, topic string) ([]*lagRow, error) {
	if to == "" {
		return nil, &formError{"missing reset position: enter start, end, an offset, a time such as 14:05 or -1h, " +
			"or a shift such as -100 or +100"}
	}
	rows, err := v.lags(group, nil)
	if err != nil {
		return nil, err
	}
	rows = slices.DeleteFunc(rows, func(r *lagRow) bool { return topic != "" && r.Topic != topic || r.Committed == protocol.NoOffset })
	if len(rows) == 0 {
		return nil, &formError{"the group has no committed offsets for the selected topics"}
	}
	by, shifts := strings.CutPrefix(to, "by ")
	if strings.Trim(to[1:], "0123456789") == "" && (to[0] == '+' || to[0] == '-') {
		by, shifts = to, true
	}
	if shifts {
		n, err := strconv.ParseInt(strings.TrimSpace(by), 10, 64)
		if err != nil {
			return nil, &formError{"invalid shift: must be a number of records, such as -100 or +100"}
		}
		for _, r := range rows {
			r.To = min(max(r.Committed+id.Offset(n), r.Start), r.End)
		}
		return rows, nil
	}
	place, err := parsePlace(to, protocol.OffsetLatest, time.Now())
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		found, err := v.offsets(r.Topic, []int32{r.Partition}, place)
		if err != nil {
			return nil, err
		}
		if found[0].Err != nil {
			return nil, found[0].Err
		}
		r.To = found[0].Offset
	}
	return rows, nil
}

// commit moves a group that has no members.
func (v *visit) commit(group string, rows []*lagRow) error {
	request, answer := &protocol.CommitOffsetsRequest{Group: group, Epoch: -1}, new(protocol.CommitOffsetsResponse)
	for _, r := range rows {
		request.Offsets = append(request.Offsets, protocol.OffsetCommit{Topic: r.Topic, Partition: r.Partition, Offset: r.To})
	}
	if err := v.ask(v.r.Context(), request, answer); err != nil {
		return err
	}
	for _, o := range answer.Offsets {
		if o.Err != nil {
			return o.Err
		}
	}
	return nil
}

// deleteGroup deletes a group whose name was typed.
func (v *visit) deleteGroup() error {
	name := v.r.URL.Query().Get("name")
	err := error(&formError{"group not deleted: the name you typed does not match the group name"})
	if v.typed(name) {
		err = v.ask(v.r.Context(), &protocol.DeleteGroupRequest{Group: name}, new(protocol.DeleteGroupResponse))
	}
	if err != nil {
		return v.again(err, func() error { return v.describeGroup(name, "", "", nil) })
	}
	return v.leave("/groups?done=group-deleted")
}
