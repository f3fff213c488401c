package protocol

// The messages about rules of who may do what: Kafka's ACLs.

// MaxRules bounds the rules of one request.
const MaxRules = 1000

// maxSecurity bounds what a response lists of users or rules: more than there can be.
const maxSecurity = 1 << 16

// Rule is an ACL: it allows or denies an operation on a resource. A deny overrides any allow, and
// an operation that no ACL allows is denied.
type Rule struct {
	User string // user name, or "*" for all users
	Host string // client address; "*" or "" for any
	Deny bool   // true to deny, false to allow
	// Operation is all, read, write, create, delete, alter, describe, cluster-action,
	// describe-configs, alter-configs or idempotent-write.
	Operation string
	Resource  string // topic, group, cluster or transactional-id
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

// PutRulesRequest asks that rules hold. Those that are there already stay.
type PutRulesRequest struct{ Rules []Rule }

// PutRulesResponse answers when the broker asked follows the rules; others do at once.
type PutRulesResponse struct{}

// DeleteRulesRequest asks that rules hold no more. Those that are not there are passed over.
type DeleteRulesRequest struct{ Rules []Rule }

// DeleteRulesResponse answers when the broker asked follows the rules no more; others do at once.
type DeleteRulesResponse struct{}

// ListRulesRequest asks for all rules.
type ListRulesRequest struct{}

// ListRulesResponse has the rules; those about one resource stand together.
type ListRulesResponse struct{ Rules []Rule }

// API returns APIPutRules.
func (*PutRulesRequest) API() API { return APIPutRules }

func (m *PutRulesRequest) layout() []field {
	return []field{listField("rules", &m.Rules, MaxRules).required()}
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
	return []field{listField("rules", &m.Rules, maxSecurity)}
}

func (m *ListRulesResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListRulesResponse) decode(r *reader) { readStruct(r, m) }
