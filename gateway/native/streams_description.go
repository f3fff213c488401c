package native

import (
	"net"
	"slices"
	"strconv"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

var streamsStatusCodes = map[groups.StatusCode]string{
	groups.StatusMissingSources:  "missing source topics",
	groups.StatusWrongPartitions: "wrong partition counts",
	groups.StatusMissingInternal: "missing internal topics",
	groups.StatusShutdown:        "shutdown",
	groups.StatusDelayed:         "assignment delayed",
}

// describeApplication completes the description of a streams group. It names only the topics that
// the client may describe.
func describeApplication(resp *protocol.DescribeGroupResponse, a *groups.Described, seen exchange.CatalogView) {
	seen.Needs.Topic = catalog.OperationDescribe // the request itself needs no permission on topics
	app := a.Group.Application
	hidden := func(name id.Topic) bool { return !seen.Lists(string(name)) }
	resp.Protocol, resp.Streams = groups.AssignSticky, new(protocol.StreamsGroup)
	for _, name := range slices.DeleteFunc(app.Topology.Inputs(), hidden) {
		resp.Streams.Inputs = append(resp.Streams.Inputs, string(name))
	}
	slices.Sort(resp.Streams.Inputs)
	anyHidden := slices.ContainsFunc(app.Topology.Topics(), hidden)
	for _, s := range a.Application.Statuses {
		status := protocol.StreamsStatus{Code: streamsStatusCodes[s.Code], Detail: s.Detail}
		if anyHidden && s.Code != groups.StatusShutdown && s.Code != groups.StatusDelayed {
			status.Detail = status.Code + "; the details require the describe permission on all of the group's topics"
		}
		resp.Streams.Statuses = append(resp.Streams.Statuses, status)
	}
	for i := range resp.Members {
		t, member := a.Group.Members[i].Thread, &resp.Members[i]
		active, standby := t.Tasks()
		member.Partitions = byTopic(seen, app.Partitions(active))
		member.Streams = &protocol.StreamsMember{
			Process: t.Process, Active: namedTasks(app, active), Standby: namedTasks(app, standby),
		}
		if e := t.Endpoint; e.Host != "" {
			member.Streams.Endpoint = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
		}
	}
}

func namedTasks(app *groups.Application, tasks []groups.Task) (named []protocol.StreamsTasks) {
	for _, t := range app.Name(tasks) {
		named = append(named, protocol.StreamsTasks(t))
	}
	return named
}
