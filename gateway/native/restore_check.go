package native

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/aclrule"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var checkRestoreAPI = api{
	number: protocol.APICheckRestore, ordering: afterChanges,
	needs: administrator, run: by((*Session).checkRestore),
}

func (s *Session) checkRestore(c call, r *protocol.CheckRestoreRequest, _ exchange.CatalogView) {
	var users []catalog.SecurityCommand // copied now, because the credentials refer to the request's frame
	for _, u := range r.Users {
		users = append(users, restoreUserCommand(u))
	}
	s.broker.Refresh(func(err error) {
		if err != nil {
			c.reject(s.clientError("check restore", err))
			return
		}
		trial := &restoreTrial{
			session: s, request: r, users: users, state: s.broker.Catalog(), cluster: s.broker.Cluster(),
		}
		c.replyWith(func() (protocol.Message, *protocol.Error) {
			if err := trial.run(); err != nil {
				return nil, err
			}
			l := s.limits.Batches(batch.MaxBytes)
			return &protocol.CheckRestoreResponse{
				BatchBytes: int64(l.Bytes), BatchRecords: int64(l.Records), BatchHeaders: int64(l.Headers),
				RecordHeaders: int64(l.RecordHeaders), DecompressedBytes: int64(l.Decompressed),
			}, nil
		})
	})
}

// restoreTrial applies the commands of a restore to a private copy of the catalog. Each step sees the
// result of the earlier ones, so restored ACLs and cluster settings apply as they would in the restore.
type restoreTrial struct {
	session *Session
	request *protocol.CheckRestoreRequest
	users   []catalog.SecurityCommand // the request's Users
	state   *catalog.State
	cluster partitions.ClusterView
}

// run returns the error of the first step that would fail.
func (t *restoreTrial) run() *protocol.Error {
	s, r := t.session, t.request
	if err := t.restoreAccess(); err != nil {
		return s.clientError("users and ACLs", err)
	}
	if err := t.restoreSettings(); err != nil {
		return s.clientError("cluster settings", err)
	}
	for i := range r.Topics {
		if err := t.createTopic(restoreTopicCommand(&r.Topics[i])); err != nil {
			return s.clientError(subject(r.Topics[i].Topic), err)
		}
	}
	for _, topic := range r.Trimmed {
		if err := s.identity.CheckTopic(t.state.Security, deleteRecordsAPI.needs, topic); err != nil {
			return s.clientError(subject(topic), err)
		}
	}
	for _, g := range r.Groups {
		command, needed, err := restoreGroupCommand(t.state, g)
		if needed {
			err = t.apply(command)
		}
		if err != nil {
			return s.clientError("group "+exchange.Quote(g.Group), err)
		}
	}
	for _, g := range r.Commits {
		if err := t.authorize(commitOffsetsAPI.needs, g); err != nil {
			return s.clientError("group "+exchange.Quote(g.Name), err)
		}
	}
	for _, q := range r.Queues {
		if err := cmp.Or(t.authorize(workerNeeds, q), t.openQueue(q)); err != nil {
			return s.clientError("queue "+exchange.Quote(q.Name), err)
		}
	}
	if err := t.restoreQuotas(); err != nil {
		return s.clientError("client quotas", err)
	}
	return nil
}

func (t *restoreTrial) apply(c catalog.Command) (err error) {
	t.state, err = t.state.Try(c)
	return err
}

func (t *restoreTrial) restoreAccess() error {
	var commands []catalog.SecurityCommand
	for some := range slices.Chunk(t.request.Revocations, protocol.MaxRevocations) {
		var command catalog.RevokeCertificates
		for _, r := range some {
			command.Revocations = append(command.Revocations, catalog.Revocation(r))
		}
		commands = append(commands, command)
	}
	for some := range slices.Chunk(t.request.Rules, protocol.MaxRules) {
		commands = append(commands, catalog.PutRules{Rules: aclrule.ToCatalog(some)})
	}
	for _, c := range append(commands, t.users...) {
		if err := c.Validate(); err != nil {
			return err
		}
		if err := t.apply(c); err != nil {
			return err
		}
	}
	return t.session.identity.Check(t.state.Security, administrator)
}

func (t *restoreTrial) restoreSettings() error {
	if len(t.request.Settings) == 0 {
		return nil
	}
	command := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: t.request.Settings}
	if isOnlyPeriod(command.Set) {
		return t.apply(command)
	}
	_, reserved := t.session.identity.AuthorizeSettings(command, t.state.ClusterSettings)
	return cmp.Or(t.session.identity.Check(t.state.Security, access.Needs{Cluster: catalog.OperationAlterConfigs}),
		reserved, t.apply(command))
}

func (t *restoreTrial) restoreQuotas() error {
	for some := range slices.Chunk(t.request.Quotas, protocol.MaxQuotaChanges) {
		command, err := alterQuotasCommand(some)
		if err = cmp.Or(t.session.identity.Check(t.state.Security, alterQuotasAPI.needs), err); err == nil {
			err = t.apply(command)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *restoreTrial) createTopic(c catalog.CreateTopic) error {
	if err := t.session.checkCreate(c, t.state); err != nil {
		return err
	}
	for _, n := range t.cluster.Nodes {
		if u := n.Usage; n.Node == t.cluster.Self && u != nil && u.DiskTotal > 0 && u.DiskFree < u.DiskReserve {
			return fmt.Errorf("the free disk space of broker %v is below its reserve: %w", n.Node, partitions.ErrDiskFull)
		}
	}
	var err error
	if c.Placements, err = t.session.broker.PlaceTopic(t.state, c); err != nil {
		return err
	}
	return t.apply(c)
}

func (t *restoreTrial) authorize(needs access.Needs, r protocol.RestoredReader) error {
	err := t.session.identity.CheckGroup(t.state.Security, needs, r.Name)
	for _, topic := range r.Topics {
		err = cmp.Or(err, t.session.identity.CheckTopic(t.state.Security, needs, topic))
	}
	return err
}

func (t *restoreTrial) openQueue(q protocol.RestoredReader) error {
	command := catalog.OpenQueue{Name: q.Name}
	for _, name := range q.Topics {
		topic := t.state.Topic(id.Topic(name))
		if topic == nil {
			return fmt.Errorf("topic %q: %w", name, partitions.ErrUnknownTopic)
		}
		command.Topics = append(command.Topics, topic.ID)
	}
	return t.apply(command)
}
