package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

var clusterSettingsAPI = api{
	number: protocol.APIClusterSettings, ordering: changing,
	needs:    access.Needs{Cluster: catalog.OperationDescribeConfigs},
	run:      by((*Session).clusterSettings),
	restores: copiesPeriod,
}

// copiesPeriod reports whether a request only gives a copy its source's period of deleted topics.
func copiesPeriod(request protocol.Message) bool {
	r, ok := request.(*protocol.ClusterSettingsRequest)
	return ok && r.FromSource && len(r.Unset) == 0 && isOnlyPeriod(r.Settings)
}

// clusterSettings changes the cluster-wide settings that the request names, and returns all of them.
func (s *Session) clusterSettings(c call, r *protocol.ClusterSettingsRequest, seen exchange.CatalogView) {
	done := func(err error) {
		if err != nil {
			c.reject(s.clientError("cluster settings", err))
			return
		}
		state := s.broker.Catalog()
		c.reply(&protocol.ClusterSettingsResponse{Settings: state.ClusterSettings, DefaultSettings: state.ClusterDefaults()})
	}
	if len(r.Settings)+len(r.Unset) == 0 {
		s.broker.Refresh(done)
		return
	}
	command := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: r.Settings, Unset: r.Unset}
	var err error
	if !copiesPeriod(r) {
		err = s.identity.Check(seen.Security, access.Needs{Cluster: catalog.OperationAlterConfigs})
	}
	if err == nil {
		command, err = s.identity.AuthorizeSettings(command, seen.ClusterSettings)
	}
	if err == nil && len(command.Set)+len(command.Unset) == 0 { // it has only repeated stored values
		s.broker.Refresh(done)
		return
	}
	if err == nil {
		err = command.Check(seen.State)
	}
	if err == nil && !s.actsForSource(r.FromSource, seen) {
		err = command.CheckProtectedCopies(seen.State)
	}
	if err != nil {
		done(err)
		return
	}
	s.broker.AlterSettings(command, done)
}
