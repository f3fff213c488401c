package migrate

import (
	"context"
	"fmt"
	"slices"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// retiredTopics has the Origin of each topic that was deleted in the target after its cut-over. Such a
// topic belongs to the target, which may have created it again, so it is no longer copied or compared.
type retiredTopics map[string]uint64

func (r retiredTopics) has(t Topic) bool { return r[t.Name] == t.Origin }

// setAside moves the retired topics of a cluster from Topics to Retired.
func (r retiredTopics) setAside(c *Cluster) {
	for _, t := range c.Topics {
		if r.has(t) {
			c.Retired = append(c.Retired, t.Name)
		}
	}
	c.Topics = slices.DeleteFunc(c.Topics, r.has)
}

// exportTarget returns the target's topics by name, and those that were retired at the same moment.
func (m *Migration) exportTarget(ctx context.Context) (map[string]client.ExportedTopic, retiredTopics, error) {
	exported, err := m.Target.ExportMetadata(ctx, false)
	if err != nil {
		return nil, nil, err
	}
	topics, retired := make(map[string]client.ExportedTopic, len(exported.Topics)), retiredTopics{}
	for _, t := range exported.Topics {
		topics[t.Topic] = t
	}
	for _, t := range exported.RetiredMirrors {
		if live := topics[t.Topic]; !live.Mirror || live.Backup != t.Backup { // otherwise it was undeleted
			retired[t.Topic] = t.Backup
		}
	}
	return topics, retired, nil
}

// dropRetired removes the retired topics from the cluster and from the run.
func (r *runner) dropRetired(c *Cluster, retired retiredTopics) {
	r.revived = slices.DeleteFunc(r.revived, func(name string) bool { return retired[name] == 0 })
	for _, name := range r.revived {
		delete(retired, name)
	}
	retired.setAside(c)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range c.Retired {
		r.warnings.once("topic %[1]s was deleted in the target after its cut-over, so it is not copied; to migrate it "+
			"again, pass --recopy %[1]s", name)
		if t := r.topics[name]; t != nil {
			t.stop()
			delete(r.topics, name)
		}
	}
}

// checkRevivable fails while a retired topic is fenced, because its new mirror would take the fence for an
// ordinary ACL.
func (m *Migration) checkRevivable(ctx context.Context, topic string) error {
	fenced, _, err := m.Source.describeFence(ctx, topic)
	if isPermanent(err) || err == nil && !fenced { // ACLs that cannot be read are not copied either
		return nil
	} else if err != nil {
		return err
	}
	rules, err := m.Target.ListRules(ctx)
	if err != nil || slices.Contains(rules, fenceRule(topic)) {
		return err
	}
	return fmt.Errorf("cannot recopy topic %q while the source denies all writes to it; remove that ACL first", topic)
}

func fenceRule(topic string) protocol.Rule {
	return protocol.Rule{User: "*", Host: anyHost, Deny: true, Operation: "write", Resource: "topic", Name: topic}
}
