package native

import (
	"maps"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// listedQuotaBytes bounds the size of one entity's quotas in a response.
const listedQuotaBytes = 768

var listQuotasAPI = api{
	number: protocol.APIListQuotas, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribeConfigs},
	run:   by((*Session).listQuotas),
	size: sized(func(_ *Session, _ *protocol.ListQuotasRequest, state *catalog.State) int {
		return len(state.Security.Quotas) * listedQuotaBytes
	}),
}

func (s *Session) listQuotas(c call, _ *protocol.ListQuotasRequest, _ exchange.CatalogView) {
	s.listSecurity(c, func(now *catalog.Security) protocol.Message {
		return &protocol.ListQuotasResponse{Quotas: listedQuotas(now)}
	})
}

func listedQuotas(s *catalog.Security) (all []protocol.Quota) {
	for _, q := range s.Quotas {
		listed := protocol.Quota{Entity: protocol.QuotaEntity(q.Entity), Values: map[string]float64{}}
		for k := range catalog.QuotaKinds {
			if q.Values[k] != 0 {
				listed.Values[k.String()] = q.Values[k]
			}
		}
		all = append(all, listed)
	}
	return all
}

var alterQuotasAPI = api{
	number: protocol.APIAlterQuotas, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlterConfigs},
	run:   by((*Session).alterQuotas),
}

func (s *Session) alterQuotas(c call, r *protocol.AlterQuotasRequest, _ exchange.CatalogView) {
	done := func(err error) {
		if err != nil {
			c.reject(s.clientError("client quotas", err))
			return
		}
		c.reply(&protocol.AlterQuotasResponse{})
	}
	command, err := alterQuotasCommand(r.Changes)
	if err != nil {
		done(err)
		return
	}
	s.broker.ChangeSecurity(command, done)
}

func alterQuotasCommand(changes []protocol.QuotaChange) (command catalog.AlterQuotas, err error) {
	command.Changes = make([]catalog.QuotaChange, len(changes))
	for i := 0; i < len(changes) && err == nil; i++ {
		command.Changes[i], err = quotaChange(changes[i])
	}
	return command, err
}

// quotaChange converts the protocol's change to the catalog's.
func quotaChange(r protocol.QuotaChange) (catalog.QuotaChange, error) {
	change := catalog.QuotaChange{Entity: catalog.QuotaEntity(r.Entity)}
	for _, name := range slices.Sorted(maps.Keys(r.Set)) {
		k, err := catalog.QuotaKindNamed(name)
		if err == nil {
			err = k.Validate(r.Set[name])
		}
		if err != nil {
			return change, err
		}
		change.Set[k] = r.Set[name]
	}
	for _, name := range r.Unset {
		k, err := catalog.QuotaKindNamed(name)
		if err != nil {
			return change, err
		}
		change.Unset[k] = true
	}
	return change, change.CheckNew()
}
