package console

import (
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/accounts"
	"troupe/gateway/tools/rules"
	"troupe/partitions/catalog"
)

// ruleRow is the ACLs of one user or group on one resource.
type ruleRow struct {
	*rules.Row
	ID      string // a hash of the row, so that it is removed only if it is unchanged
	Command string // the command that removes it
	Path    string // the page with the principal's ACLs
	Unknown bool   // no user with this name has a password
}

// ruleForm holds the fields of the ACL form, which match the arguments of `troupe acl allow` and
// `deny`.
type ruleForm struct {
	User, Rights, About, Host string
	Deny                      bool
}

// listedRules returns the ACLs in their protocol form: all of them, or only those of a short
// principal (see catalog.ShortPrincipal) if it is not "".
func listedRules(s *catalog.Security, user string) []protocol.Rule {
	var all []protocol.Rule
	for _, r := range s.Rules {
		if user == "" || r.Principal == catalog.FullPrincipal(user) {
			all = append(all, protocol.Rule{
				User: catalog.ShortPrincipal(r.Principal), Host: r.Host, Deny: r.Permission == catalog.PermissionDeny,
				Operation: r.Operation.String(), Resource: r.Resource.String(), Name: r.Name, Prefixed: r.Pattern == catalog.PatternPrefixed,
			})
		}
	}
	return all
}

func ruleRows(s *catalog.Security, user string) []ruleRow {
	var rows []ruleRow
	for _, r := range rules.Rows(listedRules(s, user)) {
		principal := r.User
		if strings.HasPrefix(principal, catalog.UserPrincipal) { // the command would cut it off, and name another user
			principal = catalog.FullPrincipal(principal)
		}
		command := []string{"troupe acl remove", shell(principal), strings.Join(r.Rights, ","), shell(r.About())}
		if r.Host != "*" {
			command = append(command, "--host", r.Host)
		}
		name, isUser := strings.CutPrefix(catalog.FullPrincipal(r.User), catalog.UserPrincipal)
		rows = append(rows, ruleRow{
			Row: r, ID: fingerprint(fmt.Appendf(nil, "%#v", *r)), Command: strings.Join(command, " "),
			Path: principalPath(r.User), Unknown: isUser && name != "*" && s.Users.At(name) == nil,
		})
	}
	return rows
}

// putRule creates the ACLs in the form.
func (v *visit) putRule() error {
	form := ruleForm{User: v.form("user"), Rights: v.form("rights"), About: v.form("about"), Host: v.form("host"), Deny: v.r.PostFormValue("decision") == "deny"}
	parsed, err := form.rules()
	if err == nil {
		err = accountRequests{v}.PutRules(v.r.Context(), parsed)
	}
	if err != nil {
		return v.redisplay(err, func() error { return v.listUsers(userForm{}, form) })
	}
	return v.redirect(principalPath(parsed[0].User) + "&done=ruled")
}

// rules parses the form.
func (f ruleForm) rules() ([]protocol.Rule, error) {
	if f.User == "" {
		return nil, &formError{"missing user: enter a username, Group:NAME, or * for all users"}
	}
	rights := strings.FieldsFunc(f.Rights, func(r rune) bool { return r == ',' || r == ' ' })
	parsed, err := accounts.ParseRules(f.User, strings.Join(rights, ",")+" "+f.About, f.Host, f.Deny)
	if err != nil {
		return nil, &formError{err.Error()}
	}
	return parsed, nil
}

// removeRule removes a row of ACLs if it has not changed since it was shown.
func (v *visit) removeRule() error {
	all := ruleRows(v.broker.Catalog().Security, "")
	at := slices.IndexFunc(all, func(r ruleRow) bool { return r.ID == v.r.PostFormValue("rule") })
	err := error(&formError{"ACL not removed: it was changed or deleted after the page was loaded"})
	if at >= 0 {
		err = accountRequests{v}.DeleteRules(v.r.Context(), all[at].Rules())
	}
	if err != nil {
		return v.redisplay(err, v.users)
	}
	return v.redirect("/users?done=unruled")
}
