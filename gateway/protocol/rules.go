package protocol

// This file has the messages for ACLs, which the protocol calls rules.

// MaxRules is the maximum number of ACLs in one request.
const MaxRules = 1000

// maxSecurityItems bounds the users, ACLs or revocations in a response. It is above the cluster's
// limits.
const maxSecurityItems = 1 << 16

// Rule is an ACL: it allows or denies an operation on a resource. A deny overrides any allow, and
// an operation that no ACL allows is denied.
type Rule struct {
	// User is a user name, "*" for all users, or "Group:NAME" for the tokens with that group. A user
	// whose name starts with "Group:" is written with the prefix "User:".
	User string
	Host string // client address; "*" or "" for any
	Deny bool   // true to deny, false to allow
	// Operation is all, read, write, create, delete, alter, describe, cluster-action,
	// describe-configs, alter-configs or idempotent-write.
	Operation string
	Resource  string // topic, group, cluster, transactional-id or subject
	Name      string // resource name, or "*" for all; "" or "kafka-cluster" for the cluster
	Prefixed  bool   // whether Name is a prefix rather than a full name
}

func (r *Rule) layout() []field {
	return []field{
		textField("user", &r.User).required(), textField("host", &r.Host), boolField("deny", &r.Deny),
		textField("operation", &r.Operation).required(), textField("resource", &r.Resource).required(),
		textField("name", &r.Name), boolField("prefixed", &r.Prefixed),
	}
}

// PutRulesRequest creates ACLs in addition to the existing ones.
type PutRulesRequest struct {
	Rules []Rule
	// Restored says that the ACLs come from a backup or another cluster. They are then accepted even if no
	// topic, host or user can match them.
	Restored bool
	// Source, unless it is 0, marks the added ACLs as copies: see CopiedRule. It needs feature level 31.
	Source uint64
}

// PutRulesResponse is sent once the responding broker has applied the change. The others follow
// promptly.
type PutRulesResponse struct{}

// DeleteRulesRequest deletes ACLs, ignoring any that do not exist.
type DeleteRulesRequest struct{ Rules []Rule }

// DeleteRulesResponse is sent once the responding broker has applied the change. The others follow
// promptly.
type DeleteRulesResponse struct{}

// ListRulesRequest requests all ACLs.
type ListRulesRequest struct{}

// ListRulesResponse lists the ACLs, grouped by resource.
type ListRulesResponse struct{ Rules []Rule }

// API returns APIPutRules.
func (*PutRulesRequest) API() API { return APIPutRules }

func (m *PutRulesRequest) layout() []field {
	return []field{
		listField("rules", &m.Rules, MaxRules).required(), boolField("restored", &m.Restored), hexField("source", &m.Source),
	}
}

func (m *PutRulesRequest) encode(w *writer) { w.put(m.layout()) }
func (m *PutRulesRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIPutRules.
func (*PutRulesResponse) API() API { return APIPutRules }

func (*PutRulesResponse) encode(w *writer) { w.put(nil) }
func (*PutRulesResponse) decode(r *reader) { r.get(nil) }

// API returns APIDeleteRules.
func (*DeleteRulesRequest) API() API { return APIDeleteRules }

func (m *DeleteRulesRequest) layout() []field {
	return []field{listField("rules", &m.Rules, MaxRules).required()}
}

func (m *DeleteRulesRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteRulesRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIDeleteRules.
func (*DeleteRulesResponse) API() API { return APIDeleteRules }

func (*DeleteRulesResponse) encode(w *writer) { w.put(nil) }
func (*DeleteRulesResponse) decode(r *reader) { r.get(nil) }

// API returns APIListRules.
func (*ListRulesRequest) API() API { return APIListRules }

func (*ListRulesRequest) encode(w *writer) { w.put(nil) }
func (*ListRulesRequest) decode(r *reader) { r.get(nil) }

// API returns APIListRules.
func (*ListRulesResponse) API() API { return APIListRules }

func (m *ListRulesResponse) layout() []field {
	return []field{listField("rules", &m.Rules, maxSecurityItems)}
}

func (m *ListRulesResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListRulesResponse) decode(r *reader) { readStruct(r, m) }
