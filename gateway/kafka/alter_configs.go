package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// alteration is the change that a request makes to one resource.
type alteration struct {
	of      kmsg.ConfigResourceType
	name    string
	edits   []edit
	replace bool // settings that edits does not name return to their defaults, except for guards
}

// edit is one operation on one setting.
type edit struct {
	name  string
	op    kmsg.IncrementalAlterConfigOp
	value *string
}

var alterConfigsAPI = api{
	key: 33, name: "AlterConfigs", minVersion: 0, maxVersion: 2, flexible: 2,
	shape:    []field{list(fixed(1), text, list(text, text)), fixed(1)},
	needs:    access.Needs{Topic: catalog.OperationAlterConfigs},
	ordering: exclusive, needsController: true,
	serve: by((*Session).alterConfigs),
}

// alterConfigs replaces the settings of resources.
func (s *Session) alterConfigs(c *call, r *kmsg.AlterConfigsRequest) {
	resp, wanted := r.ResponseKind().(*kmsg.AlterConfigsResponse), make([]alteration, len(r.Resources))
	resp.Resources = make([]kmsg.AlterConfigsResponseResource, len(r.Resources))
	for i := range r.Resources {
		req := &r.Resources[i]
		wanted[i] = alteration{of: req.ResourceType, name: req.ResourceName, replace: true}
		for _, one := range req.Configs {
			wanted[i].edits = append(wanted[i].edits, edit{one.Name, kmsg.IncrementalAlterConfigOpSet, one.Value})
		}
		resp.Resources[i].ResourceType, resp.Resources[i].ResourceName = req.ResourceType, req.ResourceName
	}
	s.alter(c, wanted, r.ValidateOnly, func(i int, err error) {
		resp.Resources[i].ErrorCode, resp.Resources[i].ErrorMessage = c.codeAndMessage(err)
	}, func() { c.reply(resp) })
}

var incrementalAlterConfigsAPI = api{
	key: 44, name: "IncrementalAlterConfigs", minVersion: 0, maxVersion: 1, flexible: 1,
	shape:    []field{list(fixed(1), text, list(text, fixed(1), text)), fixed(1)},
	needs:    access.Needs{Topic: catalog.OperationAlterConfigs},
	ordering: exclusive, needsController: true,
	serve: by((*Session).incrementalAlterConfigs),
}

// incrementalAlterConfigs changes single settings of resources.
func (s *Session) incrementalAlterConfigs(c *call, r *kmsg.IncrementalAlterConfigsRequest) {
	resp, wanted := r.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse), make([]alteration, len(r.Resources))
	resp.Resources = make([]kmsg.IncrementalAlterConfigsResponseResource, len(r.Resources))
	for i := range r.Resources {
		req := &r.Resources[i]
		wanted[i] = alteration{of: req.ResourceType, name: req.ResourceName}
		for _, one := range req.Configs {
			wanted[i].edits = append(wanted[i].edits, edit{one.Name, one.Op, one.Value})
		}
		resp.Resources[i].ResourceType, resp.Resources[i].ResourceName = req.ResourceType, req.ResourceName
	}
	s.alter(c, wanted, r.ValidateOnly, func(i int, err error) {
		resp.Resources[i].ErrorCode, resp.Resources[i].ErrorMessage = c.codeAndMessage(err)
	}, func() { c.reply(resp) })
}

// alter alters resources concurrently. Each succeeds or fails by itself and is passed to report;
// then is called after the last. The commands depend on the stored settings, which another broker
// may just have changed, so the catalog is always refreshed first.
func (s *Session) alter(c *call, wanted []alteration, validateOnly bool, report func(int, error), then func()) {
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		all := exchange.NewGather(len(wanted), then)
		for i, a := range wanted {
			done := func(err error) {
				report(i, err)
				all.Done()
			}
			if a.of == kmsg.ConfigResourceTypeTopic {
				s.alterTopic(seen, a, validateOnly, done)
			} else {
				s.alterScoped(seen, a, validateOnly, done)
			}
		}
	})
}

// alterTopic changes the settings of one topic.
func (s *Session) alterTopic(seen exchange.CatalogView, a alteration, validateOnly bool, done func(error)) {
	t, err := seen.ResolveWritable(a.name, 0)
	if err == nil {
		err = seen.Doubt
	}
	if err != nil {
		done(err)
		return
	}
	command, err := a.topicCommand(t, seen.State)
	if err != nil || validateOnly || len(command.Set)+len(command.Unset) == 0 {
		done(err)
		return
	}
	s.cfg.Broker.AlterTopic(command, func(_ *catalog.Topic, err error) { done(err) })
}

// topicCommand returns a validated command. It names no setting if nothing is to be done.
func (a alteration) topicCommand(t *catalog.Topic, state *catalog.State) (command catalog.AlterTopic, err error) {
	own := t.KafkaSettings()
	command.Topic = t.ID
	if command.Set, command.Unset, err = a.changes(t.Values(), own, t.IsGuard); err != nil {
		return command, err
	}
	if t.LegacyPolicy && !a.choosesPolicy(command, own) {
		if err := keepLegacyPolicy(&command, t); err != nil {
			return command, err
		}
	}
	if len(command.Set)+len(command.Unset) > 0 {
		err = cmp.Or(command.Check(state), command.CheckProtectedCopies(state))
	}
	return command, err
}

// alterScoped changes the settings of a group, a broker or the cluster.
func (s *Session) alterScoped(seen exchange.CatalogView, a alteration, validateOnly bool, done func(error)) {
	command, err := a.scopedCommand(seen)
	if err != nil || validateOnly || len(command.Set)+len(command.Unset) == 0 {
		done(err)
		return
	}
	s.cfg.Broker.AlterSettings(command, done)
}

// scopedCommand returns a validated command. It names no setting if nothing is to be done.
func (a alteration) scopedCommand(seen exchange.CatalogView) (command catalog.AlterSettings, err error) {
	command.Name = a.name
	if command.Scope, err = authorizeScope(seen, catalog.OperationAlterConfigs, a.of, a.name); err != nil {
		return command, err
	}
	if seen.Doubt != nil {
		return command, seen.Doubt
	}
	own := seen.Stored(command.Scope, a.name)
	isGuard := func(setting string) bool { return seen.IsGuard(command.Scope, a.name, setting) }
	if command.Set, command.Unset, err = a.changes(seen.ScopedValues(command.Scope, a.name), own, isGuard); err != nil {
		return command, err
	}
	if command, err = seen.Identity.AuthorizeSettings(command, own); err != nil {
		return command, err
	}
	attributeDeadLetterTopic(seen, &command)
	command = command.WithCopies(seen.State)
	if len(command.Set)+len(command.Unset) > 0 {
		err = cmp.Or(checkQueueChange(seen, command), command.Check(seen.State),
			command.CheckProtectedCopies(seen.State), command.CheckHeldLetters(seen.State), command.CheckLettersCompacted(seen.State),
			command.CheckUnscheduledQueues(seen.State, nil, seen.ListsGroup))
	}
	if a.of == kmsg.ConfigResourceTypeBroker && errors.Is(err, catalog.ErrInvalidSetting) {
		err = fmt.Errorf("%w: %w", err, errInvalidRequest) // Kafka's code for an invalid broker setting
	}
	return command, err
}

// changes resolves the edits against the resource's current values and the settings that are set
// on it. As in Kafka, deleting a setting that is not set, or does not exist, does nothing. Unlike in
// Kafka, omitting a setting does not reset it if that would delete more.
func (a alteration) changes(current []catalog.Value, own map[string]string, isGuard func(name string) bool,
) (set map[string]string, unset []string, err error) {
	set, named := map[string]string{}, map[string]bool{}
	for _, e := range a.edits {
		switch {
		case named[e.name]:
			return nil, nil, errDuplicate(e.name)
		case e.op == kmsg.IncrementalAlterConfigOpDelete:
			if _, ok := own[e.name]; ok {
				unset = append(unset, e.name)
			}
		case e.value == nil:
			return nil, nil, fmt.Errorf("setting %s has no value: %w", e.name, errInvalidRequest)
		case e.op == kmsg.IncrementalAlterConfigOpSet:
			set[e.name] = *e.value
		default:
			if set[e.name], err = e.applyToList(current); err != nil {
				return nil, nil, err
			}
		}
		named[e.name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if a.replace && !named[name] && !isGuard(name) {
			unset = append(unset, name)
		}
	}
	return set, unset, nil
}

// applyToList appends to, or subtracts from, the value that a list has now.
func (e edit) applyToList(current []catalog.Value) (string, error) {
	if e.op != kmsg.IncrementalAlterConfigOpAppend && e.op != kmsg.IncrementalAlterConfigOpSubtract {
		return "", fmt.Errorf("unknown operation %d on %s: %w", e.op, e.name, catalog.ErrInvalidSetting)
	}
	i := slices.IndexFunc(current, func(v catalog.Value) bool { return v.Name == e.name })
	if i < 0 || current[i].Type != catalog.TypeList {
		return "", fmt.Errorf("cannot append to or subtract from %s: it is not a list: %w", e.name, catalog.ErrInvalidSetting)
	}
	if len(*e.value) > catalog.MaxValueBytes {
		return *e.value, nil // rejected as too long when it is validated
	}
	items := catalog.SplitList(current[i].Value)
	for _, item := range catalog.SplitList(*e.value) {
		switch at := slices.Index(items, item); {
		case e.op == kmsg.IncrementalAlterConfigOpAppend && at < 0:
			items = append(items, item)
		case e.op == kmsg.IncrementalAlterConfigOpSubtract && at >= 0:
			items = slices.Delete(items, at, at+1)
		}
	}
	return strings.Join(items, ","), nil
}
