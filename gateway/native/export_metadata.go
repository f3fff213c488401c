package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// Backup and restore need the permission to alter the cluster. A user that has it can grant itself
// every other permission, so these requests hide nothing from it but the stored credentials.
var administrator = access.Needs{Cluster: catalog.OperationAlter}

// exportedItemBytes estimates what a topic, group or user takes in the response.
const exportedItemBytes = 1 << 10

var exportMetadataAPI = api{
	number: protocol.APIExportMetadata, ordering: afterChanges,
	needs: administrator, run: by((*Session).exportMetadata),
	size: sized(func(_ *Session, _ *protocol.ExportMetadataRequest, state *catalog.State) int {
		items := state.Topics.Len() + state.GroupSettings.Len() + state.Security.Users.Len() + len(state.RetiredMirrors)
		items += len(state.Security.CopiedUsers) + state.DeadLetterUsers.Len()
		return items*exportedItemBytes + (len(state.Security.Rules)+len(state.Security.CopiedRules))*listedRuleBytes +
			len(state.Security.Revocations)*listedRevocationBytes + len(state.Security.Quotas)*listedQuotaBytes
	}),
}

func (s *Session) exportMetadata(c call, r *protocol.ExportMetadataRequest, _ exchange.CatalogView) {
	s.broker.Refresh(func(err error) {
		if err != nil {
			c.reject(s.clientError("export metadata", err))
			return
		}
		state := s.broker.Catalog()
		if r.Credentials && state.Security.Users.Len() > 0 {
			if s.identity.User() != catalog.Operator {
				c.reject(protocol.NewError(protocol.CodeNotAuthorized, "exporting credentials requires the cluster "+
					"secret; use --secret-file, or leave the users out with --no-credentials"))
				return
			}
			s.identity.TellChange("credentials exported", "users", state.Security.Users.Len())
		}
		c.replyWith(func() (protocol.Message, *protocol.Error) {
			resp := exported(state, r.Credentials)
			resp.OpenUntilFirstUser = s.identity.OpenUntilFirstUser(state.Security)
			return resp, nil
		})
	})
}

func exported(state *catalog.State, credentials bool) *protocol.ExportMetadataResponse {
	resp := &protocol.ExportMetadataResponse{
		Cluster: state.Cluster, Settings: state.ClusterSettings, Rules: listedRules(state.Security.Rules),
		Revocations: listedRevocations(state.Security), Quotas: listedQuotas(state.Security),
		DefaultSettings: state.ClusterDefaults(),
	}
	for t := range state.Topics.Values() {
		if !exchange.Internal(t) {
			resp.Topics = append(resp.Topics, protocol.ExportedTopic{
				Topic: string(t.Name), TopicID: t.ID, Created: t.Created, Partitions: int32(len(t.Partitions)),
				Settings: t.Settings, Inherited: t.Inherited, Level: int32(t.Level),
				InheritsRetention: t.InheritsRetention, LegacyPolicy: t.LegacyPolicy,
				Backup: t.Restore.Backup, Phase: restorePhases[t.Restore.Phase], Mirror: t.Restore.Mirror,
			})
		}
	}
	for _, m := range state.RetiredMirrors {
		resp.RetiredMirrors = append(resp.RetiredMirrors, protocol.RetiredMirror{Topic: string(m.Name), Backup: m.Source})
	}
	for group, settings := range state.GroupSettings.All() {
		g := protocol.ExportedGroup{Group: group, Settings: settings}
		// Below SafeDefaults, this cluster could not restore a backup that has the user.
		if p := state.DeadLetterUsers.At(group); p != nil && p.User != "" && state.Level >= catalog.SafeDefaults {
			g.ChosenBy = protocol.DeadLetterUser{User: p.User, Host: p.Host, Certified: p.Certified, Token: p.Token, Groups: p.Groups}
		}
		resp.Groups = append(resp.Groups, g)
	}
	resp.CopiedRules, resp.CopiedUsers = exportedCopies(state.Security)
	for u := range state.Security.Users.Values() {
		user := protocol.ExportedUser{User: u.Name}
		for _, c := range u.Credentials {
			user.Salts = append(user.Salts, c.Salt...)
		}
		if credentials {
			for _, one := range u.Credentials {
				user.Credentials = append(user.Credentials, protocol.StoredCredential{
					Mechanism: one.Mechanism.String(), Iterations: one.Iterations, Salt: one.Salt,
					StoredKey: protocol.Secret(one.StoredKey), ServerKey: protocol.Secret(one.ServerKey),
				})
			}
		}
		resp.Users = append(resp.Users, user)
	}
	return resp
}

func exportedCopies(s *catalog.Security) (rules []protocol.CopiedRule, users []protocol.CopiedUser) {
	for _, m := range s.CopiedRules {
		rules = append(rules, protocol.CopiedRule{Rule: listedRule(m.Rule), Source: m.Source})
	}
	for _, m := range s.CopiedUsers {
		users = append(users, protocol.CopiedUser{User: m.Name, Source: m.Source})
	}
	return rules, users
}
