package console

import (
	"cmp"
	"crypto/rand"
	"net/url"
	"slices"
	"strings"

	"troupe/gateway/client"
	"troupe/gateway/tools/accounts"
	"troupe/partitions/catalog"
)

// usersPage lists the users and their ACLs.
type usersPage struct {
	About     string // show only this short principal's ACLs; "" for all
	IsGroup   bool   // About is a group
	Issuer    string // the provider whose tokens the cluster accepts, or ""
	Users     []userRow
	Rules     []ruleRow
	MoreUsers int
	MoreRules int
	None      bool // the cluster has no users
	Closed    bool // loopback listeners require a login
	Open      bool // the broker requires no login, even if there are users
	Alters    bool // the user may change users and ACLs
	At        string
	Form      userForm
	Rule      ruleForm
}

type userRow struct {
	Name       string
	Mechanisms []string
	Rules      int
	Path       string // the page with the user's ACLs
	Delete     string // the form's URL; "" for the logged-in user
}

// userForm holds the fields of the form that creates a user.
type userForm struct {
	Name  string
	Admin bool
}

// maxListed limits the users and the ACL rows on the page.
const maxListed = 500

func (v *visit) users() error {
	about := v.r.URL.Query().Get("user")
	return v.listUsers(userForm{Admin: v.broker.Catalog().Security.Users.Len() == 0}, ruleForm{User: about})
}

// listUsers shows users and ACLs. It requires the permission to describe the cluster.
func (v *visit) listUsers(form userForm, rule ruleForm) error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	security := v.broker.Catalog().Security
	if err := v.identity.Require(security, catalog.OperationDescribe, catalog.ResourceCluster, catalog.ClusterName); err != nil {
		return err
	}
	p := &usersPage{
		About: v.r.URL.Query().Get("user"), None: security.Users.Len() == 0, Closed: security.RequiresLogin(),
		Open: v.options.Open, Alters: v.identity.MayCluster(security, catalog.OperationAlter),
		At: v.brokerFlag(), Form: form, Rule: rule,
	}
	p.IsGroup, p.Issuer = strings.HasPrefix(p.About, catalog.GroupPrincipal), security.OIDC.Issuer
	about := map[string]int{}
	for _, r := range security.Rules {
		about[r.Principal]++
	}
	for name, user := range security.Users.All() {
		row := userRow{Name: name, Rules: about[catalog.UserPrincipal+name], Path: userPath(name)}
		for _, c := range user.Credentials {
			row.Mechanisms = append(row.Mechanisms, c.Mechanism.String())
		}
		if name != v.identity.User() {
			row.Delete = pathWithName("/users/delete", name)
		}
		p.Users = append(p.Users, row)
	}
	slices.SortFunc(p.Users, func(a, b userRow) int { return cmp.Compare(a.Name, b.Name) })
	p.Rules = ruleRows(security, p.About)
	p.Users, p.MoreUsers = p.Users[:min(len(p.Users), maxListed)], max(0, len(p.Users)-maxListed)
	p.Rules, p.MoreRules = p.Rules[:min(len(p.Rules), maxListed)], max(0, len(p.Rules)-maxListed)
	command := "acl list"
	if p.About != "" {
		command += " " + shell(p.About)
	}
	return v.show("users", &pageData{Title: "Users and ACLs", Section: "users", Command: command, Live: true, Data: p})
}

// userPath returns the URL of a user's ACLs.
func userPath(name string) string { return principalPath(catalog.ShortUser(name)) }

// principalPath returns the URL of a short principal's ACLs.
func principalPath(short string) string { return "/users?" + url.Values{"user": {short}}.Encode() }

// createdUser is the page for a new user. A generated password is shown only here.
type createdUser struct {
	Name, Password string
	Admin, First   bool
	Open           bool
	Before         int // ACLs that already existed for the name
	Path, At       string
}

// createUser creates a user, as `troupe user create` does.
func (v *visit) createUser() error {
	if _, err := v.clusterView(); err != nil { // first, because the first user ends anonymous access
		return err
	}
	form := userForm{v.form("name"), v.r.PostFormValue("admin") != ""}
	created, err := v.makeUser(form, v.r.PostFormValue("password"))
	if err != nil {
		return v.redisplay(err, func() error { return v.listUsers(form, ruleForm{}) })
	}
	v.render("created", &pageData{Title: "User " + form.Name, Section: "users", Data: created})
	return nil
}

func (v *visit) makeUser(form userForm, password string) (*createdUser, error) {
	security := v.broker.Catalog().Security
	account, err := accounts.Find(v.r.Context(), accountRequests{v}, form.Name)
	if err != nil {
		return nil, err
	}
	created := &createdUser{
		Name: form.Name, Admin: form.Admin, First: !security.RequiresLogin(), Open: v.options.Open,
		Before: len(account.Rules), Path: userPath(form.Name), At: v.brokerFlag(),
	}
	iterations := client.MostIterations // a chosen password may be weak
	if password == "" {
		created.Password = rand.Text()
		password, iterations = created.Password, client.LeastIterations
	}
	credentials, err := client.PasswordCredentials(password, iterations)
	if err != nil {
		return nil, err
	}
	return created, account.Create(v.r.Context(), credentials, form.Admin)
}

// deleteUser deletes a user whose name was typed, as `troupe user delete` does.
func (v *visit) deleteUser() error {
	name := v.r.URL.Query().Get("name")
	err := error(&formError{"user not deleted: the name you typed does not match the username"})
	if name != "" && v.typed(name) {
		var account *accounts.Account
		if account, err = accounts.Find(v.r.Context(), accountRequests{v}, name); err == nil {
			_, err = account.Delete(v.r.Context(), v.identity.User(), false)
		}
	}
	if err != nil {
		return v.redisplay(err, v.users)
	}
	return v.redirect("/users?done=user-deleted")
}
