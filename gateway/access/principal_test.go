package access

import (
	"math/rand/v2"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// The catalog evaluates ACLs itself for the user that chose a dead-letter topic.
func TestCatalogAgreesAboutPrincipals(t *testing.T) {
	r, allowed, denied := rand.New(rand.NewPCG(3, 4)), 0, 0
	for range 1000 {
		security := new(catalog.Security)
		for range r.IntN(40) {
			security.Rules = append(security.Rules, randomRule(r))
		}
		policy, host := &Policy{Open: true}, pick(r, "10.0.0.1", "10.0.0.2")
		user, withUser := ann(policy, security, host)
		security = pick(r, withUser, withUser, security) // or the user was deleted
		client := pick(r, user, policy.Begin(Peer{Host: host}), policy.Begin(Peer{Host: host, Certificate: "bob"}))

		topic := &catalog.Topic{ID: catalog.FirstUserTopic, Name: id.Topic(word(r))}
		state := &catalog.State{Level: catalog.MinLevel, Security: security}
		state.Topics = state.Topics.With(topic.ID, topic)
		state.DeadLetterUsers = state.DeadLetterUsers.With("q", new(client.Principal()))
		err := catalog.OpenQueue{Name: "q", Topics: []id.TopicID{topic.ID}}.Check(state)
		if may := client.May(security, catalog.OperationRead, catalog.ResourceTopic, string(topic.Name)); may != (err == nil) {
			t.Fatalf("%v may read %q: %t, but the catalog returns %v; ACLs: %v",
				client.Principal(), topic.Name, may, err, security.Rules)
		} else if may {
			allowed++
		} else {
			denied++
		}
	}
	if min(allowed, denied) < 100 {
		t.Errorf("only %d cases were allowed and %d denied", allowed, denied)
	}
}
