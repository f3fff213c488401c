package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/accounts"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/rules"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// ACLCommand returns `troupe acl`.
func ACLCommand(s *cli.Session) *cobra.Command {
	return cli.Group("acl", "Manage access control lists (ACLs)",
		aclPutCommand(s, false), aclPutCommand(s, true), aclRemoveCommand(s), aclListCommand(s))
}

const aclSyntaxHelp = `
USER is a user name, '*' for all users, or Group:NAME for the OIDC tokens that have a group.
An ACL for Group:NAME can only allow.

RIGHTS is a comma-separated list of permissions: read, write, create, delete, alter, describe, describe-configs,
alter-configs, cluster-action, idempotent-write or all. The read, write, delete and alter permissions each include
describe.

RESOURCE is topic:NAME, group:NAME, transactional-id:NAME, subject:NAME or cluster. 'topic:PREFIX*' matches topics by
prefix, and 'topic:*' matches all topics. A permission is skipped for any resource that does not support it.
The schema registry's subjects NAME-key and NAME-value also have the permissions of topic NAME.
To apply describe-configs or alter-configs to a group or queue, list only group: resources in the command.

A consumer in a group needs the read permission on both the topic and the group, as in "read topic:NAME group:NAME".`

// userAndRights requires a user, permissions and resources as arguments.
func userAndRights(c *cobra.Command, arguments []string) error {
	if len(arguments) < 3 && (len(arguments) < 2 || arguments[1] != "all") {
		return fmt.Errorf("`%s` requires a user, permissions and resources, such as: ann read,write topic:orders",
			c.UseLine())
	}
	return nil
}

// aclPutCommand returns the command acl allow or, if deny is set, acl deny.
func aclPutCommand(s *cli.Session, deny bool) *cobra.Command {
	var host string
	command := &cobra.Command{
		Use:   "allow USER RIGHTS RESOURCE...",
		Short: "Grant permissions to a user",
		Long:  "Creates allow ACLs for a user. An operation that no ACL allows is denied." + "\n" + aclSyntaxHelp,
		Example: `  troupe acl allow ann read,write topic:orders group:billing
  troupe acl allow ben read 'topic:logs-*' 'group:*' --host 10.0.0.7
  troupe acl allow Group:analysts read 'topic:*' 'group:*'
  troupe acl allow eve all                              # all permissions on all resources`,
	}
	if deny {
		command.Use, command.Short = "deny USER RIGHTS RESOURCE...", "Deny permissions to a user"
		command.Long = "Creates deny ACLs for a user. A deny ACL overrides any allow ACL. A deny ACL for '*' or\n" +
			"ANONYMOUS also applies to unauthenticated clients, even before the first user exists.\n" + aclSyntaxHelp
		command.Example = `  troupe acl deny '*' delete 'topic:*'
  troupe acl deny eve all    # lock a user out, also from all subjects`
	}
	command.Args, command.ValidArgsFunction = userAndRights, aclArguments(s)
	command.Flags().StringVar(&host, "host", "*",
		"apply the ACL only to clients that connect from this IP `ADDRESS`, or from a subnet such as 10.0.0.0/8")
	command.RunE = func(c *cobra.Command, arguments []string) error {
		rules, err := accounts.ParseRules(arguments[0], strings.Join(arguments[1:], " "), host, deny)
		if err != nil {
			return terminal.Usagef("%v", err)
		}
		return s.WithClient(c.Context(), func(broker *client.Client) error {
			if err := broker.PutRules(c.Context(), rules); err != nil {
				return err
			}
			if err := printChangedRules(s, rules, ""); err != nil {
				return err
			}
			return errors.Join(warnIfUserMissing(c.Context(), s, broker, rules[0].User), warnIfTopicsMissing(c.Context(), s, broker, rules))
		})
	}
	return command
}

// warnIfUserMissing warns if an ACL's user does not exist, since the name may be misspelled. The
// users and groups of an OpenID provider are unknown to the cluster.
func warnIfUserMissing(ctx context.Context, s *cli.Session, broker *client.Client, name string) error {
	users, err := broker.ListUsers(ctx)
	if err != nil || name == "*" || name == catalog.Anonymous || isUser(users, name) {
		return err
	}
	var settings map[string]string
	if s.User.Operator() { // other users may lack the permission, and a denial would be audited
		settings, _ = broker.ClusterSettings(ctx, nil, nil) // without them, the warning is only less exact
	}
	switch isGroup := strings.HasPrefix(name, catalog.GroupPrincipal); {
	case isGroup && s.User.Operator() && settings[catalog.OIDCGroupsClaim] == "":
		fmt.Fprintf(s.Problems, "the ACL will apply once the cluster setting %s is set\n", catalog.OIDCGroupsClaim)
	case !isGroup && settings[catalog.OIDCIssuer] == "" && s.User.Token == nil:
		fmt.Fprintf(s.Problems, "user %s does not exist; the ACL will apply once you create the user, and to any "+
			"client certificate with that name\n", name)
	}
	return err
}

// warnIfTopicsMissing warns about topics in the ACLs that do not exist, since a name may be
// misspelled.
func warnIfTopicsMissing(ctx context.Context, s *cli.Session, broker *client.Client, rules []client.Rule) error {
	missing := map[string]bool{}
	for _, r := range rules {
		if r.Resource == "topic" && !r.Prefixed && r.Name != "*" {
			missing[r.Name] = true
		}
	}
	if len(missing) == 0 {
		return nil
	}
	topics, err := broker.ListTopics(ctx)
	for _, t := range topics {
		delete(missing, t.Topic)
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		if err == nil {
			fmt.Fprintf(s.Problems, "topic %s does not exist; the ACL will apply once it is created\n", view.Printable(name))
		}
	}
	return err
}

func aclRemoveCommand(s *cli.Session) *cobra.Command {
	var host string
	command := &cobra.Command{
		Use:   "remove USER [RIGHTS RESOURCE...]",
		Short: "Remove a user's ACLs",
		Long: `Removes the user's allow and deny ACLs for exactly the given permissions and resources. If you give
only USER, the command removes all of the user's ACLs.
` + aclSyntaxHelp,
		Example: `  troupe acl remove ann write topic:orders
  troupe acl remove ann`,
		ValidArgsFunction: aclArguments(s),
		Args: func(c *cobra.Command, arguments []string) error {
			if len(arguments) == 1 {
				return nil
			}
			return userAndRights(c, arguments)
		},
		RunE: func(c *cobra.Command, arguments []string) error {
			var wanted []client.Rule
			if len(arguments) > 1 {
				var err error
				if wanted, err = client.ParseRules(arguments[0], strings.Join(arguments[1:], " ")); err != nil {
					return terminal.Usagef("%s", partitions.Reason(err, client.ErrRule))
				}
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				rules, err := rulesAbout(c.Context(), broker, catalog.ShortPrincipal(arguments[0]))
				if err != nil {
					return err
				}
				rules = slices.DeleteFunc(rules, func(r client.Rule) bool {
					elsewhere := host != "" && r.Host != catalog.CanonicalHost(host)
					return elsewhere || wanted != nil && !slices.ContainsFunc(wanted, func(m client.Rule) bool { return sameSubject(m, r) })
				})
				if len(rules) == 0 {
					return errors.New("no matching ACL found; run `troupe acl list` to see existing ACLs")
				}
				if err := broker.DeleteRules(c.Context(), rules); err != nil {
					return err
				}
				return printChangedRules(s, rules, "removed: ")
			})
		},
	}
	command.Flags().StringVar(&host, "host", "",
		"remove only the ACLs for exactly this IP `ADDRESS` or subnet; use '*' for the ACLs that have no host restriction")
	return command
}

// sameSubject reports whether two ACLs have the same operation and resource.
func sameSubject(a, b client.Rule) bool {
	return a.Operation == b.Operation && rules.SubjectOf(a).About() == rules.SubjectOf(b).About()
}

func aclListCommand(s *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "list [USER]",
		Short: "List ACLs",
		Long: `Lists all ACLs. With USER, lists only the ACLs for that user and for all users ('*'). An operation
that no ACL allows is denied, and a deny ACL overrides any allow ACL.`,
		ValidArgsFunction: userNames(s),
		Args:              cobra.MaximumNArgs(1),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			rules, err := broker.ListRules(c.Context())
			if err != nil {
				return err
			}
			if len(arguments) == 1 {
				name := catalog.ShortPrincipal(arguments[0])
				rules = slices.DeleteFunc(rules, func(r client.Rule) bool { return r.User != name && r.User != "*" })
			}
			return printRules(s, rules)
		}),
	}
	s.AllFlag(command)
	return command
}

func printRules(s *cli.Session, all []client.Rule) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{"rules": ruleValues(all)})
	}
	if len(all) == 0 {
		fmt.Fprintln(s.Hints(s.Out), "no ACLs; create one with `troupe acl allow`")
		return nil
	}
	var rows [][]string
	for _, row := range rules.Rows(all) {
		from := row.Host
		if from == "*" {
			from = "anywhere"
		}
		rows = append(rows, []string{view.Printable(row.User), row.Permission(), strings.Join(row.Rights, ","), view.Printable(row.About()), from})
	}
	return display.WriteList(s.Out, []string{"USER", "TYPE", "PERMISSIONS", "RESOURCE", "HOST"}, rows, s.Rows(), "ACL")
}

// ruleValue is an ACL in JSON output.
type ruleValue struct {
	User       string `json:"user"`
	Permission string `json:"permission"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Name       string `json:"name"`
	Prefixed   bool   `json:"prefixed"`
	Host       string `json:"host"`
}

func ruleValues(all []client.Rule) []ruleValue {
	values := []ruleValue{}
	for _, r := range all {
		values = append(values, ruleValue{r.User, rules.SubjectOf(r).Permission(), r.Operation, r.Resource, r.Name, r.Prefixed, cmp.Or(r.Host, "*")})
	}
	return values
}

// printChangedRules prints ACLs in the syntax of the command line.
func printChangedRules(s *cli.Session, changed []client.Rule, before string) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{"rules": ruleValues(changed)})
	}
	for _, row := range rules.Rows(changed) {
		from := ""
		if row.Host != "*" {
			from = " --host " + row.Host
		}
		if _, err := fmt.Fprintf(s.Out, "%s%s %s %s %s%s\n", before, row.Permission(), view.Printable(row.User), strings.Join(row.Rights, ","), view.Printable(row.About()), from); err != nil {
			return err
		}
	}
	return nil
}

// aclArguments completes a user, a permission, and the names of topics and groups.
func aclArguments(s *cli.Session) cobra.CompletionFunc {
	return func(c *cobra.Command, arguments []string, prefix string) ([]string, cobra.ShellCompDirective) {
		switch len(arguments) {
		case 0:
			return userNames(s)(c, arguments, prefix)
		case 1:
			return []string{"read", "write", "read,write", "create", "delete", "alter", "describe", "all"}, cobra.ShellCompDirectiveNoFileComp
		}
		list := func(ctx context.Context, broker *client.Client) ([]string, error) {
			names := []string{"cluster"}
			topics, err := broker.ListTopics(ctx)
			for _, t := range topics {
				names = append(names, "topic:"+t.Topic)
			}
			groups, more := broker.ListGroups(ctx)
			for _, g := range groups {
				names = append(names, "group:"+g.Group)
			}
			return names, errors.Join(err, more)
		}
		return s.Complete(list, cobra.ShellCompDirectiveNoFileComp)(c, nil, prefix)
	}
}
