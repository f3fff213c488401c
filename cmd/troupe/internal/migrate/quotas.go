package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/quotatext"
)

// copyQuotas adds the source's client quotas that the target lacks, and reports those that are left
// out. It never changes or deletes one, because tenants that have moved may have been given others.
func (r *runner) copyQuotas(ctx context.Context) error {
	missing, warnings, err := r.missingQuotas(ctx)
	if err == nil {
		err = r.Target.AlterQuotas(ctx, missing...)
	}
	if errors.Is(err, protocol.CodeNotAuthorized) || errors.Is(err, protocol.CodeTooManyQuotas) {
		warnings, err = append(warnings, "client quotas are not copied: "+err.Error()), nil
	}
	for _, warning := range warnings {
		r.warnings.once("%s", warning)
	}
	return err
}

func (p *planner) planQuotas(ctx context.Context) error {
	missing, warnings, err := p.missingQuotas(ctx)
	for _, c := range missing {
		p.Quotas = append(p.Quotas, quotatext.Describe(protocol.Quota{Entity: c.Entity, Values: c.Set}))
	}
	slices.Sort(p.Quotas)
	p.NotCopied = append(p.NotCopied, warnings...)
	return err
}

// missingQuotas returns the changes that add the source's quotas to the target.
func (m *Migration) missingQuotas(ctx context.Context) (missing []protocol.QuotaChange, warnings []string, err error) {
	wanted, warnings, err := m.Source.exportQuotas(ctx)
	if err != nil || len(wanted) == 0 {
		return nil, warnings, err
	}
	listed, err := m.Target.ListQuotas(ctx)
	if errors.Is(err, protocol.CodeNotAuthorized) {
		return nil, append(warnings, "client quotas are not copied: "+err.Error()), nil
	} else if err != nil {
		return nil, warnings, err
	}
	existing := map[protocol.QuotaEntity]map[string]float64{}
	for _, q := range listed {
		existing[q.Entity] = q.Values
	}
	for _, q := range wanted {
		for name, value := range q.Values {
			have, exists := existing[q.Entity][name]
			if exists && have != value {
				warnings = append(warnings, fmt.Sprintf("the quota %s is not copied: the target keeps its value, %s",
					quotatext.Describe(protocol.Quota{Entity: q.Entity, Values: map[string]float64{name: value}}),
					quotatext.FormatValue(name, have)))
			}
			if exists {
				delete(q.Values, name)
			}
		}
		if len(q.Values) > 0 {
			missing = append(missing, protocol.QuotaChange{Entity: q.Entity, Set: q.Values})
		}
	}
	slices.Sort(warnings)
	return missing, warnings, nil
}

// exportQuotas returns the source's quotas that Troupe can represent, and warnings about the others.
func (s *Source) exportQuotas(ctx context.Context) (quotas []protocol.Quota, warnings []string, err error) {
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	resp, err := req.RequestWith(ctx, s.Client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	} else if s.lacksAPI(ctx, req) {
		err = kerr.UnsupportedVersion
	}
	switch refusal := (*kerr.Error)(nil); {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, []string{"client quotas are not copied: the source's user needs the permission DescribeConfigs " +
			"on the cluster"}, nil
	case errors.As(err, &refusal) && !refusal.Retriable:
		return nil, []string{"client quotas are not copied: the source does not list them (" + refusal.Message + ")"}, nil
	case err != nil:
		return nil, nil, sourceError("list client quotas", err)
	}
	for _, entry := range resp.Entries {
		entity, label, entityErr := translateEntity(entry.Entity)
		q := protocol.Quota{Entity: entity, Values: map[string]float64{}}
		for _, v := range entry.Values {
			if err := cmp.Or(entityErr, quotatext.ValidateValue(v.Key, v.Value)); err != nil {
				warnings = append(warnings, fmt.Sprintf("the quota %q of %q is not copied: %v", v.Key, label, err))
			} else {
				q.Values[v.Key] = v.Value
			}
		}
		if len(q.Values) > 0 {
			quotas = append(quotas, q)
		}
	}
	return quotas, warnings, nil
}

// translateEntity converts an entity of the source. label names it as Kafka's tools do.
func translateEntity(parts []kmsg.DescribeClientQuotasResponseEntryEntity) (e protocol.QuotaEntity, label string, err error) {
	var labels []string
	for _, part := range parts {
		name := *cmp.Or(part.Name, new(""))
		labels = append(labels, part.Type+"="+*cmp.Or(part.Name, new("<default>")))
		switch {
		case part.Name != nil && name == "":
			err = fmt.Errorf("its %s is empty", part.Type)
		case part.Type == "user":
			e.User, e.DefaultUser = name, part.Name == nil
		case part.Type == "client-id":
			e.ClientID, e.DefaultClientID = name, part.Name == nil
		default:
			err = errors.New("only users and client IDs can have quotas")
		}
	}
	slices.Sort(labels)
	return e, strings.Join(labels, ","), cmp.Or(err, quotatext.ValidateNewEntity(e))
}
