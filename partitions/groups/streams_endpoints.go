package groups

import (
	"cmp"
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/internal/streams"
)

// Kafka Streams hashes the key of a query by the number of partitions in the endpoints. So they list a
// moving task too: at its old owner until that has released it, and then at its next. While a task has
// neither, they list no partitions at all.

// endpointCache has the endpoints that members get.
type endpointCache struct {
	of        *Application // every change of the group replaces it
	epoch     int32
	endpoints *Endpoints
}

// endpointsOf returns a group's endpoints and their epoch. It builds them once for each epoch.
//
// Application.EndpointEpoch follows only the tasks that members with an endpoint may run, so it need not
// increase when a move ends. Members get its complement while tasks move, and so ask again afterwards.
func (c *endpointCache) endpointsOf(stored *Group) (*Endpoints, int32) {
	if c.of == stored.Application {
		return c.endpoints, c.epoch
	}
	epoch := stored.Application.EndpointEpoch
	if slices.ContainsFunc(stored.Members, func(m Member) bool { return m.Thread.Endpoint.Host != "" }) && stored.moving() {
		epoch = ^epoch
	}
	if c.endpoints == nil || c.epoch != epoch {
		c.endpoints = listEndpoints(stored)
	}
	c.of, c.epoch = stored.Application, epoch
	return c.endpoints, epoch
}

func listEndpoints(stored *Group) *Endpoints {
	app, all := stored.Application, new(Endpoints)
	tasks := map[Endpoint]streams.Assignment{}
	hosted, complete := hostedTasks(stored)
	for i := range stored.Members {
		if t := stored.Members[i].Thread; t.Endpoint.Host != "" {
			at, listed := tasks[t.Endpoint]
			if complete {
				at.Active, at.Standby = append(at.Active, hosted[i]...), append(at.Standby, t.standbys().kept()...)
			}
			if tasks[t.Endpoint] = at; !listed {
				all.Servers = append(all.Servers, Server{Endpoint: t.Endpoint})
			}
		}
	}
	if len(tasks) == 0 {
		return all
	}
	slices.SortFunc(all.Servers, func(a, b Server) int {
		return cmp.Or(cmp.Compare(a.Endpoint.Host, b.Endpoint.Host), cmp.Compare(a.Endpoint.Port, b.Endpoint.Port))
	})
	for i := range all.Servers {
		server := &all.Servers[i]
		at := tasks[server.Endpoint]
		slices.SortFunc(at.Active, Task.Compare)
		slices.SortFunc(at.Standby, Task.Compare)
		server.Active, server.Standby = app.Partitions(at.Active), app.Partitions(without(slices.Compact(at.Standby), at.Active))
	}
	all.Names = map[id.TopicID]id.Topic{}
	for _, t := range app.Topics {
		if t.Subtopology >= 0 {
			all.Names[t.ID] = app.Topology.Subtopologies[t.Subtopology].Input(int(t.Input))
		}
	}
	return all
}

// hostedTasks returns the active tasks to list for each member, and reports whether they read all input
// partitions.
func hostedTasks(stored *Group) (hosted [][]Task, complete bool) {
	var owned []Task
	for i := range stored.Members {
		owned = append(owned, stored.Members[i].Thread.Active.Owned...)
	}
	slices.SortFunc(owned, Task.Compare)
	for i := range stored.Members {
		active := stored.Members[i].Thread.Active
		hosted = append(hosted, merged(active.Owned, without(active.awaited(), owned)))
	}
	all, inputs := slices.Concat(hosted...), 0
	slices.SortFunc(all, Task.Compare)
	for _, t := range stored.Application.Topics {
		if t.Subtopology >= 0 {
			inputs += int(t.Partitions)
		}
	}
	return hosted, len(stored.Application.Partitions(all)) == inputs
}
