package kafka

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

var alterClientQuotasAPI = api{
	key: 49, name: "AlterClientQuotas", minVersion: 0, maxVersion: 1, flexible: 1,
	shape:    []field{list(list(text, text), list(text, fixed(9))), fixed(1)},
	needs:    access.Needs{Cluster: catalog.OperationAlterConfigs},
	ordering: exclusive, needsController: true,
	serve: by((*Session).alterClientQuotas),
}

// alterClientQuotas changes the quotas of entities. An invalid entry does not affect the others.
func (s *Session) alterClientQuotas(c *call, r *kmsg.AlterClientQuotasRequest) {
	entries, repeated := deduplicate(r.Entries, entityKey)
	resp := r.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	resp.Entries = make([]kmsg.AlterClientQuotasResponseEntry, len(entries))
	denied := c.check()
	var changes []catalog.QuotaChange
	var results []*kmsg.AlterClientQuotasResponseEntry // of changes
	for i := range entries {
		result := &resp.Entries[i]
		for _, part := range entries[i].Entity {
			result.Entity = append(result.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
		change, err := quotaChange(&entries[i])
		if err == nil && repeated[entityKey(&entries[i])] {
			err = fmt.Errorf("%v appears more than once in the request: %w", change.Entity, errInvalidRequest)
		}
		if err = cmp.Or(denied, err); err != nil {
			result.ErrorCode, result.ErrorMessage = c.securityError(err)
			continue
		}
		changes, results = append(changes, change), append(results, result)
	}
	all := exchange.NewGather(len(changes), func() { c.reply(resp) })
	for some := range slices.Chunk(changes, catalog.MaxQuotasAtOnce) {
		own := results[:len(some)]
		results = results[len(some):]
		done := func(err error) {
			for _, result := range own {
				result.ErrorCode, result.ErrorMessage = c.securityError(err)
				all.Done()
			}
		}
		if command := (catalog.AlterQuotas{Changes: some}); r.ValidateOnly {
			_, err := s.cfg.Broker.Catalog().Try(command)
			done(err)
		} else {
			s.cfg.Broker.ChangeSecurity(command, done)
		}
	}
}

// entityKey identifies an entry's entity, whatever the order of its parts.
func entityKey(entry *kmsg.AlterClientQuotasRequestEntry) string {
	parts := make([]string, len(entry.Entity))
	for i, part := range entry.Entity {
		parts[i] = fmt.Sprintf("%q%t%q", part.Type, part.Name == nil, orEmpty(part.Name))
	}
	slices.Sort(parts)
	return fmt.Sprint(parts)
}

// quotaChange translates and validates the request for one entity.
func quotaChange(entry *kmsg.AlterClientQuotasRequestEntry) (change catalog.QuotaChange, err error) {
	if change.Entity, err = quotaEntity(entry.Entity); err != nil {
		return change, err
	}
	for _, op := range entry.Ops {
		k, err := catalog.QuotaKindNamed(op.Key)
		switch {
		case err != nil && op.Remove: // as in Kafka, removing what is not set has no effect
		case err != nil:
			return change, err
		case change.Set[k] != 0 || change.Unset[k]:
			return change, errDuplicate(op.Key)
		case op.Remove:
			change.Unset[k] = true
		default:
			if err := k.Validate(op.Value); err != nil {
				return change, err
			}
			change.Set[k] = op.Value
		}
	}
	return change, change.CheckNew()
}

func quotaEntity(parts []kmsg.AlterClientQuotasRequestEntryEntity) (e catalog.QuotaEntity, err error) {
	for _, part := range parts {
		name, isDefault := &e.User, &e.DefaultUser
		switch part.Type {
		case entityUser:
		case entityClientID:
			name, isDefault = &e.ClientID, &e.DefaultClientID
		case entityIP:
			return e, fmt.Errorf("quotas for IP addresses are not supported; see the broker setting "+
				"gateway.connections_per_address: %w", errInvalidRequest)
		default:
			return e, fmt.Errorf("%w %.64q: %w", errEntityType, part.Type, errInvalidRequest)
		}
		switch {
		case *name != "" || *isDefault:
			return e, errDuplicate(part.Type)
		case part.Name != nil && *part.Name == "":
			return e, fmt.Errorf("the %s is empty: %w", part.Type, errInvalidRequest)
		}
		*name, *isDefault = orEmpty(part.Name), part.Name == nil
	}
	return e, nil
}
