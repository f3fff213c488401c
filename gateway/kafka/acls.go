package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// ruleBytes is an upper bound on the size of one ACL in a response.
const ruleBytes = 1 << 10

// withSecurity refreshes the catalog and calls then with its users and ACLs. An administrator may
// just have changed them through another broker.
func (c *call) withSecurity(then func(*catalog.Security, error)) {
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) { then(seen.State.Security, seen.Doubt) })
}

// securityError is codeAndMessage for users and ACLs.
func (c *call) securityError(err error) (int16, *string) {
	code, message := c.codeAndMessage(err)
	switch {
	case errors.Is(err, errMechanism):
		code = codeUnsupportedMechanism
	case errors.Is(err, errRepeated):
		code = codeDuplicateResource
	}
	return code, message
}

var describeACLsAPI = api{
	key: 29, name: "DescribeAcls", minVersion: 1, maxVersion: 3, flexible: 2,
	shape:    []field{fixed(1), text, fixed(1), text, text, fixed(2)},
	needs:    access.Needs{Cluster: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).describeACLs),
}

// describeACLs lists the ACLs that match a filter.
func (s *Session) describeACLs(c *call, r *kmsg.DescribeACLsRequest) {
	resp := r.ResponseKind().(*kmsg.DescribeACLsResponse)
	matches, err := filter(kmsg.DeleteACLsRequestFilter{
		ResourceType: r.ResourceType, ResourceName: r.ResourceName, ResourcePatternType: r.ResourcePatternType, Principal: r.Principal,
		Host: r.Host, Operation: r.Operation, PermissionType: r.PermissionType,
	})
	if err = cmp.Or(c.check(), err); err != nil {
		resp.ErrorCode, resp.ErrorMessage = c.securityError(err)
		c.reply(resp)
		return
	}
	if bytes := ruleBytes * len(s.cfg.Broker.Catalog().Security.Rules); !c.reserve(bytes) {
		c.hangUp(fmt.Errorf("%w: DescribeAcls needs %d bytes", errNoMemory, bytes))
		return
	}
	c.withSecurity(func(now *catalog.Security, err error) {
		resp.ErrorCode, resp.ErrorMessage = c.securityError(err)
		if err != nil {
			c.reply(resp)
			return
		}
		for i, rule := range now.Rules {
			if !matches(rule) {
				continue
			}
			// the ACLs of one resource are adjacent
			if n := len(resp.Resources); n == 0 || !sameResource(&resp.Resources[n-1], now.Rules[i]) {
				resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
					ResourceType: kmsg.ACLResourceType(rule.Resource), ResourceName: rule.Name, ResourcePatternType: kmsg.ACLResourcePatternType(rule.Pattern),
				})
			}
			of := &resp.Resources[len(resp.Resources)-1]
			of.ACLs = append(of.ACLs, kmsg.DescribeACLsResponseResourceACL{
				Principal: rule.Principal, Host: cmp.Or(rule.Spelling, rule.Host),
				Operation: kmsg.ACLOperation(rule.Operation), PermissionType: kmsg.ACLPermissionType(rule.Permission),
			})
		}
		c.reply(resp)
	})
}

func sameResource(resource *kmsg.DescribeACLsResponseResource, r catalog.Rule) bool {
	return resource.ResourceType == kmsg.ACLResourceType(r.Resource) && resource.ResourceName == r.Name && resource.ResourcePatternType == kmsg.ACLResourcePatternType(r.Pattern)
}

var createACLsAPI = api{
	key: 30, name: "CreateAcls", minVersion: 1, maxVersion: 3, flexible: 2,
	shape:    []field{list(fixed(1), text, fixed(1), text, text, fixed(2))},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).createACLs),
}

// createACLs adds ACLs. Invalid ones are rejected individually, and the others are created.
func (s *Session) createACLs(c *call, r *kmsg.CreateACLsRequest) {
	resp := r.ResponseKind().(*kmsg.CreateACLsResponse)
	resp.Results = make([]kmsg.CreateACLsResponseResult, len(r.Creations))
	var rules []catalog.Rule
	var results []*kmsg.CreateACLsResponseResult // parallel to rules
	denied := c.check()
	for i, one := range r.Creations {
		rule := catalog.Rule{
			Resource: catalog.ResourceType(one.ResourceType), Pattern: catalog.PatternType(one.ResourcePatternType), Name: one.ResourceName,
			Principal: one.Principal, Host: exchange.RuleHost(one.Host), Operation: catalog.Operation(one.Operation),
			Permission: catalog.Permission(one.PermissionType),
		}
		if one.Host != rule.Host {
			rule.Spelling = one.Host
		}
		if err := cmp.Or(denied, checkKafkaResource(rule), s.checkNewRule(rule)); err != nil {
			resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = c.securityError(err)
			continue
		}
		rules, results = append(rules, rule), append(results, &resp.Results[i])
	}
	s.changeRules(rules, func(some []catalog.Rule) catalog.SecurityCommand { return catalog.PutRules{Rules: some} }, func(i int, err error) {
		results[i].ErrorCode, results[i].ErrorMessage = c.securityError(err)
	}, func() { c.reply(resp) })
}

// checkNewRule rejects a deny ACL that cannot match. As in Kafka, such an allow ACL is stored: it grants nothing.
func (s *Session) checkNewRule(r catalog.Rule) error {
	if r.Permission == catalog.PermissionDeny {
		return s.cfg.Broker.Catalog().Security.CheckNewRule(r)
	}
	return r.Validate()
}

// checkKafkaResource rejects a rule for a subject. Kafka's clients cannot represent that resource
// type, so its rules are not created, listed or deleted through this protocol.
func checkKafkaResource(r catalog.Rule) error {
	if r.Resource == catalog.ResourceSubject {
		return fmt.Errorf("invalid ACL resource type %d: %w", uint8(r.Resource), catalog.ErrInvalidRule)
	}
	return nil
}

// changeRules proposes a change of ACLs in chunks of the maximum size, and reports the result for
// each ACL. A change that would lock the client out is refused as a whole.
func (s *Session) changeRules(rules []catalog.Rule, command func([]catalog.Rule) catalog.SecurityCommand, report func(int, error), done func()) {
	chunks := slices.Collect(slices.Chunk(rules, catalog.MaxRulesAtOnce))
	commands := make([]catalog.SecurityCommand, len(chunks))
	for n, some := range chunks {
		commands[n] = command(some)
	}
	if err := exchange.CheckSecurityChange(s.cfg.Identity, s.cfg.Broker.Catalog(), commands...); err != nil {
		for i := range rules {
			report(i, err)
		}
		done()
		return
	}
	all := exchange.NewGather(len(chunks), done)
	for n, some := range chunks {
		s.cfg.Broker.ChangeSecurity(commands[n], func(err error) {
			for i := range some {
				report(n*catalog.MaxRulesAtOnce+i, err)
			}
			all.Done()
		})
	}
}

var deleteACLsAPI = api{
	key: 31, name: "DeleteAcls", minVersion: 1, maxVersion: 3, flexible: 2,
	shape:    []field{list(fixed(1), text, fixed(1), text, text, fixed(2))},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).deleteACLs),
}

// deleteACLs deletes the ACLs that match any of the filters, and lists them in the response.
func (s *Session) deleteACLs(c *call, r *kmsg.DeleteACLsRequest) {
	if bytes := ruleBytes * len(s.cfg.Broker.Catalog().Security.Rules); !c.reserve(bytes) {
		c.hangUp(fmt.Errorf("%w: DeleteAcls needs %d bytes", errNoMemory, bytes))
		return
	}
	resp := r.ResponseKind().(*kmsg.DeleteACLsResponse)
	resp.Results = make([]kmsg.DeleteACLsResponseResult, len(r.Filters))
	denied := c.check()
	c.withSecurity(func(now *catalog.Security, staleErr error) {
		var rules []catalog.Rule
		// parallel to rules; functions, because append may move the results
		var results []func() *kmsg.DeleteACLsResponseResultMatchingACL
		deleted := map[catalog.Rule]bool{}
		for i := range r.Filters {
			result := &resp.Results[i]
			matches, err := filter(r.Filters[i])
			if err = cmp.Or(denied, staleErr, err); err != nil {
				result.ErrorCode, result.ErrorMessage = c.securityError(err)
				continue
			}
			for _, rule := range now.Rules {
				if !matches(rule) || deleted[rule] { // it is listed under the first filter that matches
					continue
				}
				deleted[rule] = true
				at := len(result.MatchingACLs)
				result.MatchingACLs = append(result.MatchingACLs, matching(rule))
				rules, results = append(rules, rule), append(results, func() *kmsg.DeleteACLsResponseResultMatchingACL { return &result.MatchingACLs[at] })
			}
		}
		s.changeRules(rules, func(some []catalog.Rule) catalog.SecurityCommand { return catalog.DeleteRules{Rules: some} }, func(i int, err error) {
			match := results[i]()
			match.ErrorCode, match.ErrorMessage = c.securityError(err)
		}, func() { c.reply(resp) })
	})
}

func matching(r catalog.Rule) kmsg.DeleteACLsResponseResultMatchingACL {
	acl := kmsg.NewDeleteACLsResponseResultMatchingACL()
	acl.ResourceType, acl.ResourcePatternType, acl.ResourceName = kmsg.ACLResourceType(r.Resource), kmsg.ACLResourcePatternType(r.Pattern), r.Name
	acl.Principal, acl.Host = r.Principal, cmp.Or(r.Spelling, r.Host)
	acl.Operation, acl.PermissionType = kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
	return acl
}

// filter converts a Kafka ACL filter to a predicate. ANY and null match everything, and the pattern
// type MATCH selects every ACL that applies to the named resource.
func filter(f kmsg.DeleteACLsRequestFilter) (func(catalog.Rule) bool, error) {
	if f.ResourceType == kmsg.ACLResourceTypeUnknown || f.ResourcePatternType == kmsg.ACLResourcePatternTypeUnknown ||
		f.Operation == kmsg.ACLOperationUnknown || f.PermissionType == kmsg.ACLPermissionTypeUnknown {
		return nil, fmt.Errorf("ACL filter has an unknown resource type, pattern type, operation or permission: %w",
			errInvalidRequest)
	}
	if f.Host != nil {
		host := exchange.RuleHost(*f.Host)
		f.Host = &host
	}
	is := func(wanted *string, v string) bool { return wanted == nil || *wanted == v }
	return func(r catalog.Rule) bool {
		return r.Resource != catalog.ResourceSubject &&
			(f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == kmsg.ACLResourceType(r.Resource)) &&
			(f.Operation == kmsg.ACLOperationAny || f.Operation == kmsg.ACLOperation(r.Operation)) &&
			(f.PermissionType == kmsg.ACLPermissionTypeAny || f.PermissionType == kmsg.ACLPermissionType(r.Permission)) &&
			is(f.Principal, r.Principal) && is(f.Host, r.Host) && matchesName(f, r)
	}, nil
}

// matchesName reports whether an ACL's resource name and pattern type match the filter.
func matchesName(f kmsg.DeleteACLsRequestFilter, r catalog.Rule) bool {
	switch f.ResourcePatternType {
	case kmsg.ACLResourcePatternTypeMatch:
		return f.ResourceName == nil || *f.ResourceName == r.Name ||
			r.Pattern == catalog.PatternLiteral && r.Name == "*" || r.Pattern == catalog.PatternPrefixed && strings.HasPrefix(*f.ResourceName, r.Name)
	case kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternType(r.Pattern):
		return f.ResourceName == nil || *f.ResourceName == r.Name
	}
	return false
}
