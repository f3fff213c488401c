package standby

import (
	"bytes"
	"context"
	"errors"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/catalog"
)

// keepOrDelete ends the line about a user that an earlier release may have copied.
const keepOrDelete = "it may be an outdated copy; in the target, delete it, or keep it with `troupe user password`"

// passLogins is the remedy if CopiesUsers is false.
const passLogins = "pass --from-secret-file and log in to the target"

// CopiesUsers reports whether the logins allow copying users with their credentials.
func (l Logins) CopiesUsers() bool { return l.SourceSecret && l.TargetUser }

func copiedUsers(target *client.ExportMetadataResponse) map[string]protocol.CopiedUser {
	all := map[string]protocol.CopiedUser{}
	for _, u := range target.CopiedUsers {
		all[u.User] = u
	}
	return all
}

// salts identifies a user's password. It is empty if an older broker has exported the user without credentials.
func salts(u client.ExportedUser) (joined []byte) {
	if len(u.Credentials) == 0 {
		return u.Salts
	}
	for _, c := range u.Credentials {
		joined = append(joined, c.Salt...)
	}
	return joined
}

// DeleteUsers deletes the copies of users that the source has deleted, and reports the target's other users
// that the source lacks.
func (p *Pass) DeleteUsers(ctx context.Context, source, target *client.ExportMetadataResponse) error {
	wanted, copies := map[string]bool{}, copiedUsers(target)
	for _, u := range source.Users {
		wanted[u.User] = true
	}
	for _, u := range target.Users {
		switch c, marked := copies[u.User]; {
		case wanted[u.User]:
		case marked && c.Source == catalog.UnknownSource:
			mirror.Addf(&p.Denials, "user %q is only in the target, and "+keepOrDelete, u.User)
		case !marked || c.Source != p.SourceID:
			mirror.Addf(&p.Notes, "user %q is only in the target; if the source has deleted it, delete it there too", u.User)
		default:
			err := p.apply(func() error { return p.Target.DeleteUser(ctx, u.User) }, "the deletion of user %q", u.User)
			if errors.Is(err, protocol.CodeInvalidUser) { // it is this command's login
				mirror.Addf(&p.Denials, "user %q is deleted in the source, but not in the target: %v", u.User, err)
			} else if err != nil && !errors.Is(err, protocol.CodeUnknownUser) {
				return err
			}
		}
	}
	return nil
}

// CopyUsers creates the users that the target lacks, and gives copies the source's password. If CopiesUsers,
// source must have the credentials. It reports the passwords that still differ.
func (p *Pass) CopyUsers(ctx context.Context, source, target *client.ExportMetadataResponse) (failed error) {
	have, copies := map[string]client.ExportedUser{}, copiedUsers(target)
	for _, u := range target.Users {
		have[u.User] = u
	}
	for _, u := range source.Users {
		existing, exists := have[u.User]
		c, marked := copies[u.User]
		ours, unknown := marked && c.Source == p.SourceID, marked && c.Source == catalog.UnknownSource
		var err error
		switch wanted, stored := salts(u), salts(existing); {
		case !exists && p.InUse:
			mirror.Addf(&p.Notes, "user %q: the target is in use and may have deleted it; if it needs the user, create it", u.User)
		case !exists && !p.CopiesUsers():
			mirror.Addf(&p.Notes, "user %q: create it, or "+passLogins, u.User)
		case !exists:
			err = p.apply(func() error { return p.copyUser(ctx, u) }, "user %q", u.User)
		case len(wanted) == 0 || len(stored) == 0:
			if marked {
				mirror.Addf(&p.Notes, "changes of passwords: "+passLogins)
			}
		case bytes.Equal(wanted, stored):
			if (unknown || !marked) && p.SourceID != 0 && p.CopiesUsers() && !p.DryRun { // a copy that lacks its mark
				err = p.copyUser(ctx, u)
			}
		case unknown:
			mirror.Addf(&p.Denials, "user %q has another password in the target, and "+keepOrDelete, u.User)
		case ours && !p.CopiesUsers():
			mirror.Addf(&p.Denials, "user %q keeps an old password in the target: "+passLogins, u.User)
		case ours:
			if err = p.apply(func() error { return p.copyUser(ctx, u) }, "the password of user %q", u.User); err != nil {
				mirror.Addf(&p.Denials, "user %q keeps an old password in the target: %v", u.User, err)
			}
		case p.CopiesUsers():
			mirror.Addf(&p.Notes, "the password of user %q: the target keeps its own; delete the user there to copy it", u.User)
		}
		if failed == nil {
			failed = err
		}
	}
	return failed
}

func (p *Pass) copyUser(ctx context.Context, u client.ExportedUser) error {
	if p.SourceID != 0 {
		return p.Target.CopyUser(ctx, p.SourceID, u)
	}
	_, err := p.Target.RestoreUser(ctx, u)
	return err
}
