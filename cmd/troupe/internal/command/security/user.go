package security

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/login"
	"troupe/gateway/client"
	"troupe/gateway/tools/accounts"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
)

// UserCommand returns `troupe user`.
func UserCommand(s *cli.Session) *cobra.Command {
	return cli.Group("user", "Manage SASL/SCRAM users",
		userCreateCommand(s), userListCommand(s), userPasswordCommand(s), userDeleteCommand(s))
}

// oneUser requires exactly one argument, a user name.
func oneUser(c *cobra.Command, arguments []string) error {
	if len(arguments) != 1 {
		return fmt.Errorf("`%s` requires exactly one user name, got %d arguments", c.UseLine(), len(arguments))
	}
	return nil
}

// passwordFlags select where a new password comes from and where it is saved.
type passwordFlags struct {
	file string
	save string
}

func (f *passwordFlags) register(c *cobra.Command) {
	c.Flags().StringVar(&f.file, "new-password-file", "",
		"read the new password from `FILE` instead of generating a random 128-bit password")
	c.Flags().StringVar(&f.save, "save", "",
		"write a login `FILE` (broker addresses, user, password, CA certificate) instead of printing the password")
}

func userCreateCommand(s *cli.Session) *cobra.Command {
	var password passwordFlags
	var admin bool
	command := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user",
		Long: `Creates a user and prints its generated password. The password is shown only once; brokers do not
store it. Grant permissions with ` + "`troupe acl allow`" + `, or pass --admin to grant all permissions.

Create the first user with --secret-file. Once a user exists, every listener requires authentication, unless the
broker runs with --insecure.`,
		Example: `  troupe --secret-file secret user create ann --admin
  troupe user create billing --save billing.yaml     # write a login file to use with --login
  troupe user create ben --new-password-file ben.txt`,
		Args: oneUser,
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			return createUser(c.Context(), s, broker, arguments[0], admin, password)
		}),
	}
	password.register(command)
	command.Flags().BoolVar(&admin, "admin", false, "grant the user all permissions")
	return command
}

func createUser(ctx context.Context, s *cli.Session, broker *client.Client, name string, admin bool, flags passwordFlags) error {
	account, err := accounts.Find(ctx, broker, name)
	if err == nil {
		err = account.CheckCreate() // before --save writes a file
	}
	if err != nil {
		return err
	}
	done, before := "created user "+name, account.Rules
	if admin {
		done += " with all permissions"
	}
	if err := setPassword(ctx, s, broker, name, flags, func(credentials []client.Credential) (string, error) {
		return done, account.Create(ctx, credentials, admin)
	}); err != nil {
		return err
	}
	if len(before) > 0 && !admin || slices.ContainsFunc(before, func(r client.Rule) bool { return r.Deny }) {
		fmt.Fprintf(s.Hints(s.Problems), "user %s is already covered by %s; see `troupe acl list %s`\n",
			name, display.Plural(int64(len(before)), "existing ACL"), name)
	}
	if account.Users == 0 {
		fmt.Fprintln(s.Problems,
			"All clients must now log in. You can always log in as the operator with --secret-file.\n"+
				"A broker started without a cluster secret generates one in DATA_DIR/secret.")
	}
	return nil
}

func userPasswordCommand(s *cli.Session) *cobra.Command {
	var password passwordFlags
	command := &cobra.Command{
		Use:   "password NAME",
		Short: "Set a user's password",
		Long: `Changes a user's password. A generated password is printed once.

All sessions that used the old password end, on every port and in the console. To replace an
application's password without a pause, move it to a second user, and then delete the first.`,
		Example: `  troupe user password ann
  troupe user password ann --new-password-file ann.txt`,
		Args:              oneUser,
		ValidArgsFunction: userNames(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			users, err := broker.ListUsers(c.Context())
			if err != nil {
				return err
			}
			if !isUser(users, arguments[0]) {
				return fmt.Errorf("user %s does not exist; create it with `troupe user create %s`",
					arguments[0], arguments[0])
			}
			return setPassword(c.Context(), s, broker, arguments[0], password, func(credentials []client.Credential) (string, error) {
				return "changed the password of user " + arguments[0], broker.PutUser(c.Context(), arguments[0], credentials)
			})
		}),
	}
	password.register(command)
	return command
}

// setPassword generates or reads a new password, calls put to store its credentials, and prints or
// saves the password. put returns a description of what it did.
func setPassword(ctx context.Context, s *cli.Session, broker *client.Client, name string, flags passwordFlags,
	put func([]client.Credential) (string, error)) (err error) {
	password, iterations := rand.Text(), client.LeastIterations
	if flags.file != "" {
		iterations = client.MostIterations // a chosen password may be weak
		if password, err = readNewPassword(s, flags.file); err != nil {
			return err
		}
	}
	credentials, err := client.PasswordCredentials(password, iterations)
	if err != nil {
		return err
	}
	if flags.save != "" { // first, so that a failed save does not lose the password
		if err := saveLogin(ctx, s, broker, flags.save, name, password); err != nil {
			return fmt.Errorf("--save: %w; nothing was changed", err)
		}
	}
	done, err := put(credentials)
	if err != nil {
		if flags.save != "" {
			err = errors.Join(err, os.Remove(flags.save))
		}
		return err
	}
	switch generated := flags.file == "" && flags.save == ""; {
	case s.Output == "json" && generated:
		return s.JSON(map[string]string{"user": name, "password": password})
	case s.Output == "json":
		return s.JSON(map[string]string{"user": name})
	case generated:
		_, err = fmt.Fprintf(s.Out, "%s; password (shown only once):\n%s\n", done, password)
	case flags.save == login.Default():
		_, err = fmt.Fprintf(s.Out, "%s; saved as your default login\n", done)
	case flags.save != "":
		_, err = fmt.Fprintf(s.Out, "%s; log in with `troupe --login %s`\n", done, flags.save)
	default:
		_, err = fmt.Fprintln(s.Out, done)
	}
	return err
}

func userListCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List users",
		Long: "Lists the users that have a password. Users that log in only with a client certificate are not\n" +
			"listed; see `troupe acl list` for their ACLs.",
		Args: cli.OnlySubcommands,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			users, err := broker.ListUsers(c.Context())
			if err != nil {
				return err
			}
			rules, err := broker.ListRules(c.Context())
			if err != nil {
				return err
			}
			return printUsers(s, users, rules)
		}),
	}
}

// userRow is a user in JSON output.
type userRow struct {
	User       string   `json:"user"`
	Mechanisms []string `json:"mechanisms"`
	Rules      int      `json:"rules"`
}

func printUsers(s *cli.Session, users []client.ListedUser, rules []client.Rule) error {
	about := map[string]int{}
	for _, r := range rules {
		about[r.User]++
	}
	all, rows := []userRow{}, [][]string{}
	for _, u := range users {
		row := userRow{User: u.User, Rules: about[catalog.ShortUser(u.User)], Mechanisms: []string{}}
		for _, c := range u.Credentials {
			row.Mechanisms = append(row.Mechanisms, c.Mechanism)
		}
		all = append(all, row)
		rows = append(rows, []string{view.Printable(u.User), strings.Join(row.Mechanisms, ", "), strconv.Itoa(row.Rules)})
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"users": all})
	}
	if len(users) == 0 {
		fmt.Fprintln(s.Hints(s.Out),
			"no users; create the first with `troupe user create NAME --admin`, after which all clients must log in")
		return nil
	}
	return s.Table([]string{"USER", "MECHANISMS", "ACLS"}, rows)
}

func isUser(users []client.ListedUser, name string) bool {
	return slices.ContainsFunc(users, func(u client.ListedUser) bool { return u.User == name })
}

// rulesAbout lists the ACLs that name a principal, which is in its short form.
func rulesAbout(ctx context.Context, broker *client.Client, name string) ([]client.Rule, error) {
	rules, err := broker.ListRules(ctx)
	return slices.DeleteFunc(rules, func(r client.Rule) bool { return r.User != name }), err
}

// userNames completes the name of a user.
func userNames(s *cli.Session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (names []string, err error) {
		users, err := broker.ListUsers(ctx)
		for _, u := range users {
			names = append(names, u.User)
		}
		return names, err
	}
	return s.Complete(list, cobra.ShellCompDirectiveNoFileComp)
}

// readNewPassword reads --new-password-file. It trims the password as logins do, so that the same
// file works for them, and warns because other clients do not trim.
func readNewPassword(s *cli.Session, path string) (string, error) {
	password, trimmed, err := login.ReadPassword("--new-password-file", path)
	if trimmed {
		fmt.Fprintf(s.Problems, "warning: the spaces around the password in %s were ignored; leave these spaces out "+
			"when you put the password in TROUPE_PASSWORD or in a Kafka client's configuration\n", path)
	}
	return password, err
}

// saveLogin writes a login file that lists the brokers of the command line, then all others.
func saveLogin(ctx context.Context, s *cli.Session, broker *client.Client, path, user, password string) error {
	l := login.Login{Broker: s.Broker, User: user, Password: password, Authority: s.User.Authority, System: s.User.System}
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil {
		fmt.Fprintf(s.Problems, "warning: cannot list the brokers (%s), so the login file %s lists only %s; add the "+
			"other brokers to its `broker:` key\n", cli.OneLine(err), path, s.Broker)
		return l.WriteFile(path)
	}
	var advertised []string
	for _, n := range cluster.Nodes {
		if n.State != "gone" {
			advertised = append(advertised, n.Gateway)
		}
	}
	l.AddBrokers(advertised)
	return l.WriteFile(path)
}
