package security

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/tools/accounts"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
)

func userDeleteCommand(s *cli.Session) *cobra.Command {
	var passwordOnly bool
	c := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user and the ACLs that grant it access",
		Long: `Delete a user's password and the ACLs that grant the user access. Connections that logged in with the password can
make no further requests. Authentication stays enabled even if you delete the last user.

Client certificates with the user's name stay valid, and still have the permissions that are granted to all users
('*'). To keep restricting those certificates, the command keeps the user's deny ACLs. To revoke the certificates,
run ` + "`troupe cert revoke --name NAME`" + `.

OIDC tokens with the user's name also stay valid. They lose the user's own ACLs, and keep those of their groups. If the
user has moved from a password to tokens or certificates, pass --password-only.`,
		Args: oneUser, ValidArgsFunction: userNames(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			return deleteUser(c.Context(), s, broker, arguments[0], passwordOnly)
		}),
	}
	c.Flags().BoolVar(&passwordOnly, "password-only", false, "keep all of the user's ACLs, for its tokens and certificates")
	return c
}

func deleteUser(ctx context.Context, s *cli.Session, broker *client.Client, name string, passwordOnly bool) error {
	account, err := accounts.Find(ctx, broker, name)
	if err != nil {
		return err
	}
	allow, err := account.Delete(ctx, s.User.User, passwordOnly)
	if err != nil {
		return err
	}
	total, deleted, kept := len(account.Rules), display.Plural(int64(len(allow)), "ACL"), 0
	for _, r := range account.Rules {
		if r.Deny {
			kept++
		}
	}

	switch {
	case s.Output == "json":
		err = s.JSON(map[string]any{"user": name, "rules": len(allow), "kept_deny_rules": kept})
	case passwordOnly:
		_, err = fmt.Fprintf(s.Out, "deleted the password of %s; kept %s\n", name, display.Plural(int64(total), "ACL"))
	case kept > 0:
		_, err = fmt.Fprintf(s.Out, "deleted user %s and %s; kept %s\n", name, deleted,
			display.Plural(int64(kept), "deny ACL"))
	default:
		_, err = fmt.Fprintf(s.Out, "deleted user %s and %s\n", name, deleted)
	}
	fmt.Fprintf(s.Hints(s.Problems), "Client certificates for %[1]s, if any, remain valid. Revoke them with "+
		"`troupe cert revoke --name %[1]s`.\n", name)
	if !passwordOnly && mayAcceptTokens(ctx, s, broker) {
		fmt.Fprintf(s.Hints(s.Problems),
			"OIDC tokens for %[1]s, if any, have lost the user's ACLs (--password-only keeps them), "+
				"but not those of their groups. Lock them out with `troupe acl deny %[1]s all`.\n", name)
	}
	if account.Users == 1 {
		fmt.Fprintln(s.Problems, "That was the last user. Clients must still log in; use --secret-file to create "+
			"another user.")
	}
	return err
}

// mayAcceptTokens reports false if the cluster is known to have no OpenID provider.
func mayAcceptTokens(ctx context.Context, s *cli.Session, broker *client.Client) bool {
	if !s.User.Operator() { // other users may lack the permission, and a denial would be audited
		return true
	}
	settings, err := broker.ClusterSettings(ctx, nil, nil)
	return err != nil || settings[catalog.OIDCIssuer] != ""
}
