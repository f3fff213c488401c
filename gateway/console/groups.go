package console

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/clienttext"
	"troupe/gateway/tools/position"
	"troupe/partitions/catalog"
)

// groupsPage lists the consumer groups.
type groupsPage struct {
	groupTable
	Total int
	At    string
}

// groupsShown limits the groups that a page lists, and those in one request for their lag.
const groupsShown = 100

// groupColumns are the columns by which the list can be sorted.
var groupColumns = map[string]func(*groupRow) int64{
	"lag": func(r *groupRow) int64 { return measured(r.Known, r.Lag) },
}

func (v *visit) groups() error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	all := new(protocol.ListGroupsResponse)
	if err := v.request(v.r.Context(), &protocol.ListGroupsRequest{}, all); err != nil && !(errors.Is(err, protocol.CodeUnavailable) && v.setFormError(err)) {
		return err
	}
	p := &groupsPage{Total: len(all.Groups), At: v.brokerFlag()}
	p.Order = readOrder(v.r.URL, "/groups", groupColumns)
	for _, g := range all.Groups {
		if strings.Contains(g.Group, p.Order.Filter) {
			lag := protocol.GroupLag{Group: g.Group, State: g.State, Members: g.Members}
			p.Groups = append(p.Groups, groupRow{GroupLag: lag, Kind: g.Kind})
		}
	}
	deadline := time.Now().Add(v.sortTime)
	for rows := range slices.Chunk(p.Groups, groupsShown) {
		if err := v.addLag(&p.groupTable, rows); err != nil {
			return err
		}
		if p.Order.By == "" || !time.Now().Before(deadline) {
			break
		}
	}
	if p.Order.By != "" {
		p.Order.Unmeasured = sortRows(p.Groups, groupColumns[p.Order.By])
	}
	p.More = max(0, len(p.Groups)-groupsShown)
	p.Groups = p.Groups[:len(p.Groups)-p.More]
	return v.show("groups", &pageData{
		Title: "Consumer groups", Section: "groups", Command: "group list", Live: true, Data: p,
	})
}

// groupKind returns Kafka's name for a group's protocol, as in group.protocol=consumer.
func groupKind(kind string) string {
	if kind == "heartbeat" {
		return "consumer"
	}
	return kind
}

func groupPath(name string) string { return pathWithName("/group", name) }

// pathWithName returns the URL of a page about a group or user. The name goes in the query, because
// it may contain characters that a path cannot.
func pathWithName(path, name string) string { return path + "?" + url.Values{"name": {name}}.Encode() }

// maxPartitionsPerRequest limits the partitions in one ListOffsets or Fetch request.
const maxPartitionsPerRequest = 1000

// groupPage is one group.
type groupPage struct {
	*protocol.DescribeGroupResponse
	Name, Sign  string
	Reset       string // the forms' URLs
	Delete      string
	Rows        []*lagRow
	Total       protocol.GroupLag
	Max         int64
	Charts      []*chart
	Topics      []string
	DryRun      bool // Rows show the result of a dry run
	MemberTexts []memberRow
	Processes   []*clienttext.Process
	May         rights
	groupReset
}

type memberRow struct {
	protocol.GroupMember
	Reads int
}

// Active and Standby list the tasks of a streams group's member.
func (r memberRow) Active() string  { return clienttext.TasksOf(r.Streams.Active).String() }
func (r memberRow) Standby() string { return clienttext.TasksOf(r.Streams.Standby).String() }

// group shows a group. A topic and a partition in the URL preselect them in the reset form.
func (v *visit) group() error {
	query := v.r.URL.Query()
	form := resetForm{Topic: query.Get("topic"), Partitions: query.Get("partition")}
	return v.describeGroup(query.Get("name"), groupReset{Form: form})
}

// describeGroup shows a group, and the preview or result of a reset if there is one.
func (v *visit) describeGroup(name string, reset groupReset) error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	g := new(protocol.DescribeGroupResponse)
	if err := v.request(v.r.Context(), &protocol.DescribeGroupRequest{Group: name}, g); err != nil {
		return err
	}
	total, rows, err := v.groupLag(name, g.Members)
	if err != nil {
		return err
	}
	p := &groupPage{DescribeGroupResponse: g, Name: name, Rows: rows, Total: total, groupReset: reset,
		Sign: groupSign(g.State), Charts: []*chart{v.lagChart(name, "")},
		Reset: pathWithName("/group/reset", name), Delete: pathWithName("/group/delete", name),
		May: v.rightsOn(catalog.ResourceGroup, name), Processes: clienttext.Processes(g.Members)}
	for _, r := range rows {
		p.Max = max(p.Max, r.Lag())
		if !slices.Contains(p.Topics, r.Topic) {
			p.Topics = append(p.Topics, r.Topic)
		}
	}
	if reset.Preview != nil {
		p.Rows, p.DryRun = reset.Targets, true
	} else if err := v.addTimeLag(rows); err != nil {
		return err
	}
	for _, m := range g.Members {
		row := memberRow{GroupMember: m}
		for _, t := range m.Partitions {
			row.Reads += len(t.Partitions)
		}
		p.MemberTexts = append(p.MemberTexts, row)
	}
	return v.show("group", &pageData{
		Title: name, Section: "groups", Command: "group describe " + shell(name), Data: p,
		Live: true,
	})
}

// deleteGroup deletes a group whose name was typed. If the form has the field "undo", the response
// shows how to bring its offsets back.
func (v *visit) deleteGroup() error {
	name := v.r.URL.Query().Get("name")
	err := error(&formError{"group not deleted: the name you typed does not match the group name"})
	var undo []string
	if v.typed(name) {
		undo, _ = v.readUndo(name, nil) // an ACL may deny that; the audit log has the offsets anyway
		err = v.request(v.r.Context(), &protocol.DeleteGroupRequest{Group: name}, new(protocol.DeleteGroupResponse))
	}
	if err != nil {
		return v.redisplay(err, func() error { return v.describeGroup(name, groupReset{}) })
	}
	if len(undo) == 0 || !v.r.PostForm.Has("undo") {
		return v.redirect("/groups?done=group-deleted")
	}
	return v.show("group-deleted", &pageData{Title: name, Section: "groups", Data: undo})
}

// readUndo returns the commands that bring back a group's present position in some partitions, or in all.
func (v *visit) readUndo(group string, partitions []protocol.GroupPartitions) ([]string, error) {
	req := &protocol.GroupOffsetsRequest{Group: group, Partitions: partitions, IgnorePending: true, Starts: true}
	resp := new(protocol.GroupOffsetsResponse)
	if err := v.request(v.r.Context(), req, resp); err != nil {
		return nil, err
	}
	old, err := position.Save(resp.Offsets)
	old.WholeGroup = partitions == nil
	return old.Undo(shell(group), v.brokerFlag()), err
}
