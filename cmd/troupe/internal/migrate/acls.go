package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// aclExport holds the source's ACLs in the target's terms.
type aclExport struct {
	// rules starts with the denies, so that an interrupted copy never allows more than the source does.
	rules    []protocol.Rule
	warnings []string
	disabled bool     // the source has no authorizer
	denials  []string // the denials that cannot be copied
	complete bool     // rules has all that Kafka's protocol lists and Troupe supports
	subjects bool     // rules has those for subjects too
}

const subjectResource = "subject"

// ruleText describes an ACL without its user.
func ruleText(r protocol.Rule) string {
	permission, host := "allow", ""
	if r.Deny {
		permission = "deny"
	}
	if r.Prefixed {
		r.Name += "*"
	}
	if r.Host != anyHost {
		host = " from " + r.Host
	}
	return fmt.Sprintf("%s %s %q%s", permission, r.Operation, r.Resource+":"+r.Name, host)
}

// exportACLs includes the ACLs for subjects, which Kafka's protocol hides. It reads them last, so that no
// allow is copied without an older deny.
func (m *Migration) exportACLs(ctx context.Context) (aclExport, error) {
	e, err := m.exportKafkaACLs(ctx)
	if err != nil {
		return e, err
	}
	l, err := m.link(ctx)
	if l.failure != nil {
		mirror.Addf(&e.warnings, "the source's schemas, queues, subject ACLs, revocations and cluster settings: %v", l.failure)
		if l.denials > 0 {
			mirror.Addf(&e.denials, "the source's revocations and deny ACLs for subjects (%d) are not copied: %v", l.denials,
				l.failure)
		}
	}
	if err != nil || l.client == nil {
		return e, err
	}
	rules, err := l.client.ListRules(ctx)
	var denies []protocol.Rule
	for _, r := range rules {
		if r.Resource == subjectResource && r.Deny {
			denies = append(denies, r)
		} else if r.Resource == subjectResource && e.complete {
			e.rules = append(e.rules, r)
		}
	}
	e.rules, e.subjects = append(denies, e.rules...), true
	return e, sourceError("list ACLs", err)
}

func missingACLs(wanted, existing []protocol.Rule) []protocol.Rule {
	exists := map[protocol.Rule]bool{}
	for _, r := range existing {
		exists[r] = true
	}
	return slices.DeleteFunc(slices.Clone(wanted), func(r protocol.Rule) bool { return exists[r] })
}

func (m *Migration) exportKafkaACLs(ctx context.Context) (aclExport, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	// A fence is recorded before it is created and removed before its record is. One of the two reads
	// therefore has the record of every fence in the response.
	fenced, err := m.fencedTopics(ctx)
	if err != nil {
		return aclExport{}, err
	}
	resp, err := req.RequestWith(ctx, m.Source.Client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	} else if m.Source.lacksAPI(ctx, req) {
		err = kerr.SecurityDisabled
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return aclExport{disabled: true}, nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return aclExport{warnings: []string{
			"ACLs are not copied: the source's user needs the permission Describe on the cluster",
		}}, nil
	case err != nil:
		return aclExport{}, sourceError("list ACLs", err)
	}
	fencedLater, err := m.fencedTopics(ctx)
	if err != nil {
		return aclExport{}, err
	}
	isFenced := func(topic string) bool { return fenced[topic] || fencedLater[topic] }
	return translateACLs(resp.Resources, isFenced), nil
}

// lacksAPI reports whether the source is known not to support a request.
func (s *Source) lacksAPI(ctx context.Context, req kmsg.Request) bool {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "troupe", "1"
	resp, err := versions.RequestWith(ctx, s.Client)
	return err == nil && resp.ErrorCode == 0 &&
		!slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == req.Key() })
}

// translateACLs leaves out the fences of cut-overs, which would lock out the producers that move.
func translateACLs(resources []kmsg.DescribeACLsResponseResource, fenced func(topic string) bool) (e aclExport) {
	var allows []protocol.Rule
	for _, resource := range resources {
		for _, acl := range resource.ACLs {
			r := catalog.Rule{
				Resource: catalog.ResourceType(resource.ResourceType), Name: resource.ResourceName,
				Pattern: catalog.PatternType(resource.ResourcePatternType), Principal: acl.Principal, Host: acl.Host,
				Operation: catalog.Operation(acl.Operation), Permission: catalog.Permission(acl.PermissionType),
			}
			r.Host = catalog.CanonicalHost(r.Host)
			reason, lostDeny := "", false
			if resource.ResourceType == kmsg.ACLResourceTypeDelegationToken ||
				resource.ResourceType == kmsg.ACLResourceTypeUser || acl.Operation > kmsg.ACLOperationIdempotentWrite {
				reason = "Troupe does not have the feature that it controls"
			} else if err := r.Validate(); err != nil {
				reason = partitions.Reason(err, catalog.ErrInvalidRule)
				lostDeny = r.Permission != catalog.PermissionAllow
			}
			rule := protocol.Rule{
				User: catalog.ShortPrincipal(r.Principal), Host: r.Host, Name: r.Name,
				Deny: r.Permission == catalog.PermissionDeny, Operation: r.Operation.String(),
				Resource: r.Resource.String(), Prefixed: r.Pattern == catalog.PatternPrefixed,
			}
			switch {
			case reason != "":
				e.warnings = append(e.warnings, fmt.Sprintf("the ACL %v %q from %q %v on %v %q is not copied: %s",
					acl.PermissionType, acl.Principal, acl.Host, acl.Operation, resource.ResourceType, r.Name, reason))
				if lostDeny {
					e.denials = append(e.denials, e.warnings[len(e.warnings)-1])
				}
			case rule == fenceRule(r.Name) && fenced(r.Name):
			case rule.Deny:
				e.rules = append(e.rules, rule)
			default:
				allows = append(allows, rule)
			}
		}
	}
	slices.Sort(e.warnings)
	if e.complete = len(e.denials) == 0; !e.complete && len(allows) > 0 {
		e.warnings = append(e.warnings, fmt.Sprintf("no allow ACL is copied (the source has %d), because a deny ACL "+
			"cannot be; replace it in the source, or create the ACLs with `troupe acl`", len(allows)))
	} else {
		e.rules = append(e.rules, allows...)
	}
	return e
}
