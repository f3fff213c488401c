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

// ruleBytes is what a rule takes in an answer, at most.
const ruleBytes = 1 << 10

// secure calls back with users and rules as new as the cluster's: an administrator may have changed them through another broker just now.
func (c *call) secure(then func(*catalog.Security, error)) {
	c.see(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) { then(seen.State.Security, seen.Doubt) })
}

// securityRefusal is refusal for users and rules. While a broker is too old for them nothing is gained by trying again.
func (c *call) securityRefusal(err error) (int16, *string) {
	code, sentence := c.refusal(err)
	switch {
	case errors.Is(err, catalog.ErrLevel):
		code = codeUnsupportedVersion
	case errors.Is(err, errMechanism):
		code = codeUnsupportedMechanism
	case errors.Is(err, errRepeated):
		code = codeDuplicateResource
	}
	return code, sentence
}

var describeACLsAPI = api{
	key: 29, name: "DescribeAcls", minVersion: 1, maxVersion: 3, flexible: 2,
	shape:    []field{fixed(1), text, fixed(1), text, text, fixed(2)},
	needs:    access.Needs{Cluster: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).describeACLs),
}

// describeACLs lists the rules that a filter lets through.
func (s *Session) describeACLs(c *call, r *kmsg.DescribeACLsRequest) {
	answer := r.ResponseKind().(*kmsg.DescribeACLsResponse)
	wanted, err := filter(kmsg.DeleteACLsRequestFilter{
		ResourceType: r.ResourceType, ResourceName: r.ResourceName, ResourcePatternType: r.ResourcePatternType, Principal: r.Principal,
		Host: r.Host, Operation: r.Operation, PermissionType: r.PermissionType,
	})
	if err = cmp.Or(c.check(), err); err != nil {
		answer.ErrorCode, answer.ErrorMessage = c.securityRefusal(err)
		c.reply(answer)
		return
	}
	if bytes := ruleBytes * len(s.terms.Broker.Catalog().Security.Rules); !c.expect(bytes) {
		c.hangUp(fmt.Errorf("%w: DescribeAcls needs %d bytes", errNoRoom, bytes))
		return
	}
	c.secure(func(now *catalog.Security, err error) {
		answer.ErrorCode, answer.ErrorMessage = c.securityRefusal(err)
		if err != nil {
			c.reply(answer)
			return
		}
		for i, rule := range now.Rules {
			if !wanted(rule) {
				continue
			}
			if n := len(answer.Resources); n == 0 || !isOf(&answer.Resources[n-1], now.Rules[i]) { // rules about one resource stand together
				answer.Resources = append(answer.Resources, kmsg.DescribeACLsResponseResource{
					ResourceType: kmsg.ACLResourceType(rule.Resource), ResourceName: rule.Name, ResourcePatternType: kmsg.ACLResourcePatternType(rule.Pattern),
				})
			}
			of := &answer.Resources[len(answer.Resources)-1]
			of.ACLs = append(of.ACLs, kmsg.DescribeACLsResponseResourceACL{
				Principal: rule.Principal, Host: rule.Host, Operation: kmsg.ACLOperation(rule.Operation), PermissionType: kmsg.ACLPermissionType(rule.Permission),
			})
		}
		c.reply(answer)
	})
}

func isOf(told *kmsg.DescribeACLsResponseResource, r catalog.Rule) bool {
	return told.ResourceType == kmsg.ACLResourceType(r.Resource) && told.ResourceName == r.Name && told.ResourcePatternType == kmsg.ACLResourcePatternType(r.Pattern)
}

var createACLsAPI = api{
	key: 30, name: "CreateAcls", minVersion: 1, maxVersion: 3, flexible: 2,
	shape:    []field{list(fixed(1), text, fixed(1), text, text, fixed(2))},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).createACLs),
}

// createACLs adds rules. Those that there cannot be are refused one by one, and the others hold.
func (s *Session) createACLs(c *call, r *kmsg.CreateACLsRequest) {
	answer := r.ResponseKind().(*kmsg.CreateACLsResponse)
	answer.Results = make([]kmsg.CreateACLsResponseResult, len(r.Creations))
	var rules []catalog.Rule
	var told []*kmsg.CreateACLsResponseResult // beside the rules
	denied := c.check()
	for i, one := range r.Creations {
		rule := catalog.Rule{
			Resource: catalog.ResourceType(one.ResourceType), Pattern: catalog.PatternType(one.ResourcePatternType), Name: one.ResourceName,
			Principal: one.Principal, Host: exchange.RuleHost(one.Host), Operation: catalog.Operation(one.Operation),
			Permission: catalog.Permission(one.PermissionType),
		}
		if err := cmp.Or(denied, rule.Validate()); err != nil {
			answer.Results[i].ErrorCode, answer.Results[i].ErrorMessage = c.securityRefusal(err)
			continue
		}
		rules, told = append(rules, rule), append(told, &answer.Results[i])
	}
	s.changeRules(rules, func(some []catalog.Rule) catalog.SecurityCommand { return catalog.PutRules{Rules: some} }, func(i int, err error) {
		told[i].ErrorCode, told[i].ErrorMessage = c.securityRefusal(err)
	}, func() { c.reply(answer) })
}

// changeRules proposes a change of rules, as many at once as may be, and tells of each what came of it.
func (s *Session) changeRules(rules []catalog.Rule, command func([]catalog.Rule) catalog.SecurityCommand, tell func(int, error), done func()) {
	chunks := slices.Collect(slices.Chunk(rules, catalog.MaxRulesAtOnce))
	all := exchange.NewGather(len(chunks), done)
	for n, some := range chunks {
		s.terms.Broker.ChangeSecurity(command(some), func(err error) {
			for i := range some {
				tell(n*catalog.MaxRulesAtOnce+i, err)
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

// deleteACLs deletes the rules that some filter lets through, and tells which they were.
func (s *Session) deleteACLs(c *call, r *kmsg.DeleteACLsRequest) {
	if bytes := ruleBytes * len(s.terms.Broker.Catalog().Security.Rules); !c.expect(bytes) {
		c.hangUp(fmt.Errorf("%w: DeleteAcls needs %d bytes", errNoRoom, bytes))
		return
	}
	answer := r.ResponseKind().(*kmsg.DeleteACLsResponse)
	answer.Results = make([]kmsg.DeleteACLsResponseResult, len(r.Filters))
	denied := c.check()
	c.secure(func(now *catalog.Security, doubt error) {
		var rules []catalog.Rule
		var told []func() *kmsg.DeleteACLsResponseResultMatchingACL // beside the rules: where each is told of
		gone := map[catalog.Rule]bool{}
		for i := range r.Filters {
			result := &answer.Results[i]
			wanted, err := filter(r.Filters[i])
			if err = cmp.Or(denied, doubt, err); err != nil {
				result.ErrorCode, result.ErrorMessage = c.securityRefusal(err)
				continue
			}
			for _, rule := range now.Rules {
				if !wanted(rule) || gone[rule] { // the first filter takes it
					continue
				}
				gone[rule] = true
				at := len(result.MatchingACLs)
				result.MatchingACLs = append(result.MatchingACLs, matching(rule))
				rules, told = append(rules, rule), append(told, func() *kmsg.DeleteACLsResponseResultMatchingACL { return &result.MatchingACLs[at] })
			}
		}
		s.changeRules(rules, func(some []catalog.Rule) catalog.SecurityCommand { return catalog.DeleteRules{Rules: some} }, func(i int, err error) {
			match := told[i]()
			match.ErrorCode, match.ErrorMessage = c.securityRefusal(err)
		}, func() { c.reply(answer) })
	})
}

func matching(r catalog.Rule) kmsg.DeleteACLsResponseResultMatchingACL {
	told := kmsg.NewDeleteACLsResponseResultMatchingACL()
	told.ResourceType, told.ResourcePatternType, told.ResourceName = kmsg.ACLResourceType(r.Resource), kmsg.ACLResourcePatternType(r.Pattern), r.Name
	told.Principal, told.Host = r.Principal, r.Host
	told.Operation, told.PermissionType = kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
	return told
}

// filter makes a predicate of Kafka's filter: "any" and null let everything through, and the pattern "match" lets through each rule that is about
// the resource of that name.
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
		return (f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == kmsg.ACLResourceType(r.Resource)) &&
			(f.Operation == kmsg.ACLOperationAny || f.Operation == kmsg.ACLOperation(r.Operation)) &&
			(f.PermissionType == kmsg.ACLPermissionTypeAny || f.PermissionType == kmsg.ACLPermissionType(r.Permission)) &&
			is(f.Principal, r.Principal) && is(f.Host, r.Host) && names(f, r)
	}, nil
}

// names tells whether a rule is about resources that the filter names.
func names(f kmsg.DeleteACLsRequestFilter, r catalog.Rule) bool {
	switch f.ResourcePatternType {
	case kmsg.ACLResourcePatternTypeMatch:
		return f.ResourceName == nil || *f.ResourceName == r.Name ||
			r.Pattern == catalog.PatternLiteral && r.Name == "*" || r.Pattern == catalog.PatternPrefixed && strings.HasPrefix(*f.ResourceName, r.Name)
	case kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternType(r.Pattern):
		return f.ResourceName == nil || *f.ResourceName == r.Name
	}
	return false
}
