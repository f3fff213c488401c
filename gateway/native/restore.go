package native

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// restorePhases holds the protocol's name of each catalog.RestorePhase.
var restorePhases = []string{"", protocol.RestoreLoading, protocol.RestoreLoaded, protocol.RestoreConfirmed}

var restoreUserAPI = api{
	number: protocol.APIRestoreUser, ordering: afterChanges,
	needs: administrator, run: by((*Session).restoreUser),
}

func (s *Session) restoreUser(c call, r *protocol.RestoreUserRequest, _ exchange.CatalogView) {
	command := restoreUserCommand(r.ExportedUser)
	change := catalog.SecurityCommand(command)
	if r.Source != 0 {
		change = catalog.CopyUser{Source: r.Source, User: command.User, Credentials: command.Credentials}
	}
	s.broker.ChangeSecurity(change, func(err error) {
		if err != nil {
			c.reject(s.clientError("restore user", err))
			return
		}
		// Salts are random, so they identify a credential without revealing anything about its keys.
		stored, _ := s.broker.Catalog().Security.Users.At(r.User).Credential(command.Credentials[0].Mechanism)
		c.reply(&protocol.RestoreUserResponse{Kept: !bytes.Equal(stored.Salt, command.Credentials[0].Salt)})
	})
}

func restoreUserCommand(u protocol.ExportedUser) catalog.RestoreUser {
	command := catalog.RestoreUser{User: u.User}
	for _, one := range u.Credentials {
		command.Credentials = append(command.Credentials, catalog.Credential{
			Mechanism: catalog.MechanismNamed(one.Mechanism), Iterations: one.Iterations, Salt: bytes.Clone(one.Salt),
			StoredKey: catalog.Key(bytes.Clone(one.StoredKey)), ServerKey: catalog.Key(bytes.Clone(one.ServerKey)),
		})
	}
	return command
}

var restoreGroupAPI = api{
	number: protocol.APIRestoreGroup, ordering: afterChanges,
	needs: administrator, run: by((*Session).restoreGroup),
}

func (s *Session) restoreGroup(c call, r *protocol.RestoreGroupRequest, _ exchange.CatalogView) {
	done := func(err error) {
		if err != nil {
			c.reject(s.clientError("group "+exchange.Quote(r.Group), err))
			return
		}
		c.reply(&protocol.RestoreGroupResponse{})
	}
	s.broker.Refresh(func(err error) {
		command, needed, invalid := restoreGroupCommand(s.broker.Catalog(), r.ExportedGroup)
		if err != nil || !needed {
			done(cmp.Or(err, invalid))
			return
		}
		s.broker.AlterSettings(command, done)
	})
}

// restoreGroupCommand returns the command that stores a group's settings, and reports whether it is
// valid and needed. It is not needed if the group has settings, or if all of the backup's are obsolete.
func restoreGroupCommand(state *catalog.State, g protocol.ExportedGroup) (catalog.AlterSettings, bool, error) {
	settings := catalog.UpgradeGroupSettings(g.Settings)
	state.ClampSessionTimeouts(settings)
	command := catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: g.Group, Set: settings}
	if len(settings) == 0 && len(g.Settings) > 0 {
		return command, false, nil
	}
	topic, stored := settings[catalog.QueueDeadLetterTopic], state.GroupSettings.At(g.Group)
	if u := g.ChosenBy; topic != "" && state.Level >= catalog.SafeDefaults {
		command.ChosenBy = &catalog.Principal{
			User: u.User, Host: u.Host, Certified: u.Certified, Token: u.Token, Groups: u.Groups, Copied: true,
		}
		if stored[catalog.QueueDeadLetterTopic] == topic && readsOnlyMirrors(state, g.Group) {
			// A standby's queue follows the source's user.
			command.Set, stored = map[string]string{catalog.QueueDeadLetterTopic: topic}, nil
		}
	}
	err := command.Check(state)
	return command, err == nil && stored == nil, err
}

// readsOnlyMirrors reports whether a queue has topics, none of which is cut over or the cluster's own.
func readsOnlyMirrors(state *catalog.State, queue string) bool {
	q := state.Queue(queue)
	return q != nil && q.Topics.Len() > 0 && !slices.ContainsFunc(slices.Collect(q.Topics.Keys()), func(t id.TopicID) bool {
		return !state.Topics.At(t).Restore.Mirroring()
	})
}

var restoreTopicAPI = api{
	number: protocol.APIRestoreTopic, ordering: afterChanges,
	needs: administrator, run: by((*Session).restoreTopic),
}

func (s *Session) restoreTopic(c call, r *protocol.RestoreTopicRequest, seen exchange.CatalogView) {
	command := restoreTopicCommand(&r.ExportedTopic)
	done := func(t *catalog.Topic, err error) {
		if errors.Is(err, catalog.ErrTopicExists) {
			t = s.broker.Catalog().Topic(command.Name)
			if t != nil && r.Backup != 0 && t.Restore.Backup == r.Backup && t.Restore.Mirror == r.Mirror {
				err = nil
			}
		}
		if err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
		c.reply(&protocol.RestoreTopicResponse{TopicID: t.ID, Phase: restorePhases[t.Restore.Phase]})
	}
	if err := s.checkCreate(command, seen.State); err != nil {
		done(nil, err)
		return
	}
	s.broker.CreateTopic(command, done)
}

func restoreTopicCommand(r *protocol.ExportedTopic) catalog.CreateTopic {
	return catalog.CreateTopic{
		Name: id.Topic(r.Topic), Partitions: r.Partitions, Settings: r.Settings, InheritsRetention: r.InheritsRetention,
		Origin: &catalog.Origin{
			Backup: r.Backup, Level: id.Level(min(r.Level, math.MaxUint16)), LegacyPolicy: r.LegacyPolicy, Inherited: r.Inherited,
			Mirror: r.Mirror,
		},
	}
}

var advanceRestoreAPI = api{
	number: protocol.APIAdvanceRestore, ordering: afterChanges,
	needs: administrator, run: by((*Session).advanceRestore),
}

func (s *Session) advanceRestore(c call, r *protocol.AdvanceRestoreRequest, seen exchange.CatalogView) {
	to := slices.Index(restorePhases, r.Phase)
	if to < int(catalog.RestoreLoaded) {
		c.reject(protocol.NewError(protocol.CodeInvalidRequest, "invalid phase %s: must be %s or %s",
			exchange.Quote(r.Phase), protocol.RestoreLoaded, protocol.RestoreConfirmed))
		return
	}
	done := func(err error) {
		if err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
		c.reply(&protocol.AdvanceRestoreResponse{})
	}
	s.broker.Refresh(func(err error) { // another broker may have advanced the topic
		var t *catalog.Topic
		if err == nil {
			seen.State = s.broker.Catalog()
			t, err = seen.Resolve(r.Topic, r.TopicID)
		}
		if err != nil {
			done(err)
			return
		}
		s.broker.AdvanceRestore(catalog.AdvanceRestore{Topic: t.ID, To: catalog.RestorePhase(to)}, done)
	})
}

// restoreNotices reports restores that are unfinished or unconfirmed.
func restoreNotices(state *catalog.State) (all []string) {
	var loading, loaded []string
	for t := range state.Topics.Values() {
		if t.Restore.Mirror {
			continue // see mirrorNotices
		}
		switch t.Restore.Phase {
		case catalog.RestoreLoading:
			loading = append(loading, string(t.Name))
		case catalog.RestoreLoaded:
			loaded = append(loaded, string(t.Name))
		}
	}
	if len(loading) > 0 {
		all = append(all, "clients cannot use topics that are being restored ("+someNames(loading)+
			"): if the restore was interrupted, run `troupe restore` again")
	}
	if len(loaded) > 0 {
		all = append(all, "retention and compaction are suspended for restored topics ("+someNames(loaded)+
			"): check their records, then run `troupe restore confirm`")
	}
	return all
}

// someNames lists the first few names, and counts the rest.
func someNames(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}

// actsForSource reports whether a request with this FromSource may override the protection of a copy.
func (s *Session) actsForSource(fromSource bool, seen exchange.CatalogView) bool {
	return fromSource && s.identity.MayCluster(seen.Security, administrator.Cluster)
}

// isOnlyPeriod reports whether cluster settings are just the period of deleted topics. A copy gets it even
// from a source without settings, so it needs only the permission that every restore needs.
func isOnlyPeriod(settings map[string]string) bool {
	return len(settings) == 1 && settings[catalog.DeletedTopicRetention] != ""
}
