package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// placed expects partitions to have replicas on exactly these brokers, with no reassignment in
// progress.
func (w *words) placed() (condition, error) {
	where, err := w.partition()
	if err != nil {
		return nil, err
	}
	if !w.word("on") {
		return nil, errors.New("missing \"on BROKER\"")
	}
	selector, err := w.brokerList()
	return func(p *script) (func() string, error) {
		all, err := selector(p)
		return func() string {
			for _, at := range where.in(p) {
				if why := p.misplaced(at, all); why != "" {
					return why
				}
			}
			return ""
		}, err
	}, err
}

func (p *script) misplaced(at id.Partition, wanted []*Broker) string {
	a := p.world.operator.assignment(at)
	for _, b := range p.world.cluster.brokers {
		has := slices.ContainsFunc(a.All(), func(r partitions.Placed) bool { return r.Node == b.identity })
		switch {
		case has && !slices.Contains(wanted, b):
			return fmt.Sprintf("%s has a replica of %s", b.name, p.called(at))
		case !has && slices.Contains(wanted, b):
			return fmt.Sprintf("%s has no replica of %s", b.name, p.called(at))
		}
	}
	if a.Moving() || len(a.All()) != len(wanted) {
		return fmt.Sprintf("%s is still being reassigned", p.called(at))
	}
	return ""
}

// emptied expects brokers to have no replica, not even of the catalog.
func (w *words) emptied() (condition, error) {
	return w.eachIs(func(p *script, b *Broker) string {
		s := p.world.operator.catalog()
		if s == nil {
			return "no broker has loaded the catalog"
		}
		if topics := s.Holding(b.identity); len(topics) > 0 {
			return fmt.Sprintf("%s has replicas of %s", b.name, strings.Join(topics, ", "))
		}
		return ""
	})
}

// departed expects brokers to have been decommissioned.
func (w *words) departed() (condition, error) {
	return w.eachIs(func(p *script, b *Broker) string {
		if !b.absent {
			return b.name + " is still in the cluster" + p.world.operator.describe()
		}
		return ""
	})
}

// balanced expects that the catalog lists every present broker, and that no reassignment is running
// or planned. It polls the catalog's leader until the load ends.
func (w *words) balanced() (condition, error) {
	return func(p *script) (func() string, error) {
		why := "no broker has returned a rebalance plan"
		var poll func()
		poll = func() {
			if !p.world.load {
				return
			}
			if b, _ := p.world.cluster.leads(catalog.Partition()); b != nil {
				b.node.Router().Plan(func(plan partitions.MovePlan, err error) { why = p.uneven(plan, err) })
			}
			p.world.scheduler.At(p.world.cluster.scope, pollInterval, poll)
		}
		poll()
		return func() string { return why }, nil
	}, nil
}

func (p *script) uneven(plan partitions.MovePlan, err error) string {
	if err != nil {
		return err.Error()
	}
	for _, b := range p.world.cluster.present() {
		if s := p.world.operator.catalog(); s == nil || s.Nodes[b.identity] == nil {
			return fmt.Sprintf("%s is not in the catalog", b.name)
		}
	}
	if moving, left := len(plan.Moving), len(plan.Next)+len(plan.Held); moving+left > 0 {
		return fmt.Sprintf("%d reassignments in progress, %d pending", moving, left)
	}
	return ""
}
