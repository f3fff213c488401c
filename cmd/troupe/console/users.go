package console

import (
	"cmp"
	"crypto/rand"
	"net/url"
	"slices"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// usersPage lists who can log in, and what they may do.
type usersPage struct {
	About     string // the rules shown are about this user alone; "": about all
	Users     []userRow
	Rules     []ruleRow
	MoreUsers int
	MoreRules int
	None      bool // the cluster has no users
	Closed    bool // loopback listeners require a login
	Open      bool // and the broker asks for no login, whatever users there are
	Alters    bool // the visitor may change all this
	At        string
	Form      userForm
	Rule      ruleForm
}

type userRow struct {
	Name       string
	Mechanisms []string
	Rules      int
	Path       string // of the page with the rules about the user
	Delete     string // the address of the form; "" for the visitor's own user
}

// userForm is what somebody who creates a user has said so far.
type userForm struct {
	Name  string
	Admin bool
}

// mostListed is how many users, and how many rows of rules, are shown.
const mostListed = 500

func (v *visit) users() error {
	about := v.r.URL.Query().Get("user")
	return v.listUsers(userForm{Admin: v.broker.Catalog().Security.Users.Len() == 0}, ruleForm{User: about})
}

// listUsers shows users and rules to those who may see the rules.
func (v *visit) listUsers(form userForm, rule ruleForm) error {
	if _, err := v.seen(); err != nil {
		return err
	}
	security := v.broker.Catalog().Security
	if err := v.identity.Require(security, catalog.OperationDescribe, catalog.ResourceCluster, catalog.ClusterName); err != nil {
		return err
	}
	p := &usersPage{
		About: v.r.URL.Query().Get("user"), None: security.Users.Len() == 0, Closed: security.RequiresLogin(),
		Open: v.options.Open, Alters: v.identity.MayCluster(security, catalog.OperationAlter),
		At: v.at(), Form: form, Rule: rule,
	}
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
			row.Delete = named("/users/delete", name)
		}
		p.Users = append(p.Users, row)
	}
	slices.SortFunc(p.Users, func(a, b userRow) int { return cmp.Compare(a.Name, b.Name) })
	p.Rules = ruleRows(security, p.About)
	p.Users, p.MoreUsers = p.Users[:min(len(p.Users), mostListed)], max(0, len(p.Users)-mostListed)
	p.Rules, p.MoreRules = p.Rules[:min(len(p.Rules), mostListed)], max(0, len(p.Rules)-mostListed)
	command := "acl list"
	if p.About != "" {
		command += " " + shell(p.About)
	}
	return v.show("users", &shown{Title: "Users and ACLs", Section: "users", Command: command, Live: true, Data: p})
}

// userPath leads to the rules about a user.
func userPath(name string) string { return "/users?" + url.Values{"user": {name}}.Encode() }

// createdUser tells of a user who has just been made, and of the password if it was made here: it is shown this once.
type createdUser struct {
	Name, Password string
	Admin, First   bool
	Open           bool
	Before         int // rules about the name that were there already
	Path, At       string
}

// createUser makes a user, as `troupe user create` does.
func (v *visit) createUser() error {
	if _, err := v.seen(); err != nil { // the first user ends what may be seen without a login
		return err
	}
	form := userForm{v.form("name"), v.r.PostFormValue("admin") != ""}
	made, err := v.makeUser(form, v.r.PostFormValue("password"))
	if err != nil {
		return v.again(err, func() error { return v.listUsers(form, ruleForm{}) })
	}
	v.render("created", &shown{Title: "User " + form.Name, Section: "users", Data: made})
	return nil
}

func (v *visit) makeUser(form userForm, password string) (*createdUser, error) {
	security := v.broker.Catalog().Security
	if security.Users.At(form.Name) != nil {
		return nil, &formError{"user " + form.Name + " already exists; " +
			"to change the password, run `troupe user password " + shell(form.Name) + "`"}
	}
	made := &createdUser{Name: form.Name, Admin: form.Admin, First: !security.RequiresLogin(), Open: v.options.Open, Path: userPath(form.Name), At: v.at()}
	for _, r := range security.Rules {
		if r.Principal == catalog.UserPrincipal+form.Name {
			made.Before++
		}
	}
	iterations := client.MostIterations // it may be one that can be guessed
	if password == "" {
		made.Password = rand.Text()
		password, iterations = made.Password, client.LeastIterations
	}
	credentials, err := client.PasswordCredentials(password, iterations)
	if err != nil {
		return nil, err
	}
	if form.Admin { // first: once there is a user, this visitor may be asked for a login
		everything, err := client.ParseRules(form.Name, "all")
		if err == nil {
			err = v.ask(v.r.Context(), &protocol.PutRulesRequest{Rules: everything}, new(protocol.PutRulesResponse))
		}
		if err != nil {
			return nil, err
		}
	}
	return made, v.ask(v.r.Context(), &protocol.PutUserRequest{User: form.Name, Credentials: credentials}, new(protocol.PutUserResponse))
}

// deleteUser deletes a user whose name was typed, and its allow ACLs. Deny ACLs stay, because a
// client certificate with the same name is still valid.
func (v *visit) deleteUser() error {
	name := v.r.URL.Query().Get("name")
	err := error(&formError{"user not deleted: the name you typed does not match the username"})
	switch {
	case name == "": // as nobody is called
	case name == v.identity.User():
		err = &formError{"you cannot delete your own user " + name +
			"; log in as another administrator, or use the cluster secret"}
	case v.typed(name):
		about := slices.DeleteFunc(listedRules(v.broker.Catalog().Security, name), func(r protocol.Rule) bool { return r.Deny })
		if err = v.ask(v.r.Context(), &protocol.DeleteUserRequest{User: name}, new(protocol.DeleteUserResponse)); err == nil {
			if left := v.deleteRules(about); left != nil {
				err = &formError{"user " + name + " was deleted, but the user's allow ACLs were not: " + left.Error()}
			}
		}
	}
	if err != nil {
		return v.again(err, v.users)
	}
	return v.leave("/users?done=user-deleted")
}
