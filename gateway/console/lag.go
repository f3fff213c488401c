package console

import (
	"cmp"
	"errors"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// lagRow is the position of a group in one partition.
type lagRow struct {
	Topic string
	protocol.PartitionLag
	Member string // the consumer that the partition is assigned to
	When   id.Timestamp
	To     id.Offset // the new offset, in the preview of a reset

	Linked bool        // the partition lags, and the user may read it
	Next   *nextRecord // nil if it is not known
}

// Position returns the offset from which the group's lag is counted.
func (r *lagRow) Position() id.Offset { return max(r.Committed, r.LogStart) }

// groupLag returns the lag of a group, with a row for every partition of the topics that it reads.
func (v *visit) groupLag(group string, members []protocol.GroupMember) (protocol.GroupLag, []*lagRow, error) {
	offsets, resp := new(protocol.GroupOffsetsResponse), new(protocol.GroupLagResponse)
	err := v.request(v.r.Context(), &protocol.GroupOffsetsRequest{Group: group, IgnorePending: true}, offsets)
	if err == nil {
		err = v.request(v.r.Context(), &protocol.GroupLagRequest{Groups: []string{group}, Partitions: true}, resp)
	}
	if err == nil && resp.Err != nil {
		err = resp.Err
	}
	if err != nil || len(resp.Groups) == 0 {
		return protocol.GroupLag{}, nil, err
	}
	type key struct {
		topic     string
		partition int32
	}
	var rows []*lagRow
	index := map[key]*lagRow{}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			row := &lagRow{Topic: t.Topic, PartitionLag: p, When: protocol.NoTimestamp}
			rows, index[key{t.Topic, p.Partition}] = append(rows, row), row
		}
	}
	for _, o := range offsets.Offsets {
		if row := index[key{o.Topic, o.Partition}]; row != nil {
			row.When = o.Time
		}
	}
	for _, m := range members {
		for _, t := range m.Partitions {
			for _, partition := range t.Partitions {
				if row := index[key{t.Topic, partition}]; row != nil {
					row.Member = cmp.Or(m.Instance, m.Client, m.Member)
				}
			}
		}
	}
	return resp.Groups[0], rows, nil
}

// groupTable is a list of groups with their lag.
type groupTable struct {
	Groups  []groupRow
	Order   *listOrder // nil if the order is fixed
	More    int        // groups that are not listed
	Max     int64      // highest lag
	Missing string     // why groups may be missing, or ""
	// Applications are the groups that have the listed topic as a changelog or repartition topic.
	Applications []string
}

type groupRow struct {
	protocol.GroupLag
	Kind  string // "" in a topic's list
	Known bool   // the lag was measured
}

// Path returns the URL of the group's page.
func (r groupRow) Path() string { return groupPath(r.Group) }

// Sign returns the symbol for the group's state.
func (r groupRow) Sign() string { return groupSign(r.State) }

func groupSign(state string) string {
	return cmp.Or(map[string]string{"stable": "good", "empty": "off", "not ready": "warn"}[state], "busy")
}

// topicGroups lists the groups that read a topic, highest lag first.
func (v *visit) topicGroups(topic string) (groupTable, error) {
	var table groupTable
	resp := new(protocol.GroupLagResponse)
	if err := v.request(v.r.Context(), &protocol.GroupLagRequest{Topic: topic}, resp); err != nil && !errors.As(err, &resp.Err) {
		return table, err
	}
	if resp.Err != nil {
		table.Missing = resp.Err.Message
	}
	table.Applications = resp.Applications[:min(len(resp.Applications), groupsShown)]
	slices.SortStableFunc(resp.Groups, func(a, b protocol.GroupLag) int { return cmp.Compare(b.Lag, a.Lag) })
	table.More = max(0, len(resp.Groups)-groupsShown)
	for _, g := range resp.Groups[:min(len(resp.Groups), groupsShown)] {
		table.Groups, table.Max = append(table.Groups, groupRow{GroupLag: g, Known: true}), max(table.Max, g.Lag)
	}
	return table, nil
}

// addLag fills in the lag of some rows of a table. rows must not be empty.
func (v *visit) addLag(table *groupTable, rows []groupRow) error {
	req, resp := &protocol.GroupLagRequest{}, new(protocol.GroupLagResponse)
	for _, g := range rows {
		req.Groups = append(req.Groups, g.Group)
	}
	if err := v.request(v.r.Context(), req, resp); err != nil && !errors.As(err, &resp.Err) {
		return err
	}
	if resp.Err != nil {
		table.Missing = resp.Err.Message
	}
	for _, g := range resp.Groups {
		if i := slices.Index(req.Groups, g.Group); i >= 0 {
			rows[i].GroupLag, rows[i].Known, table.Max = g, true, max(table.Max, g.Lag)
		}
	}
	return nil
}
