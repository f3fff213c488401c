package backup

import (
	"context"
	"fmt"
	"maps"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// Quota holds the client quotas of one entity. protocol.Quota describes the fields.
type Quota struct {
	User            string             `json:"user,omitempty"`
	DefaultUser     bool               `json:"default_user,omitempty"`
	ClientID        string             `json:"client_id,omitempty"`
	DefaultClientID bool               `json:"default_client_id,omitempty"`
	Values          map[string]float64 `json:"values"`
}

func storedQuotas(all []protocol.Quota) (stored []Quota) {
	for _, q := range all {
		e := q.Entity
		stored = append(stored, Quota{e.User, e.DefaultUser, e.ClientID, e.DefaultClientID, q.Values})
	}
	return stored
}

// missingQuotas returns the quotas to restore. The cluster keeps the values that it has. Like users,
// quotas are left out where they could slow down the clients of a cluster in use.
func (r *restoration) missingQuotas() (missing []protocol.QuotaChange) {
	if r.NoQuotas {
		return nil
	}
	existing := map[protocol.QuotaEntity]map[string]float64{}
	for _, q := range r.target.Quotas {
		existing[q.Entity] = q.Values
	}
	for _, q := range r.manifest.Quotas {
		e := protocol.QuotaEntity{User: q.User, DefaultUser: q.DefaultUser, ClientID: q.ClientID, DefaultClientID: q.DefaultClientID}
		if entity := catalog.QuotaEntity(e); entity.Validate() == nil && entity.CheckNew() != nil {
			r.Observer.Warn(fmt.Sprintf("the quota of %v is not restored, because that name is no wildcard", entity))
			continue
		}
		values := maps.Clone(q.Values)
		if maps.DeleteFunc(values, func(name string, _ float64) bool { return existing[e][name] != 0 }); len(values) > 0 {
			missing = append(missing, protocol.QuotaChange{Entity: e, Set: values})
		}
	}
	if len(missing) > 0 && !r.AllAccess && (!r.allAccess() || r.hasOtherTopics()) {
		r.Observer.Warn(fmt.Sprintf("client quotas in the backup that are missing from the cluster: %d; add "+
			"--all-access to restore them", len(missing)))
		return nil
	}
	return missing
}

// restoreQuotas comes after the records, so that the quotas cannot slow down the restore.
func (r *restoration) restoreQuotas(ctx context.Context) error {
	return r.client.AlterQuotas(ctx, r.quotas...)
}
