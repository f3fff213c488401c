package protocol

// CopiedRule is an ACL that was copied from another cluster.
type CopiedRule struct {
	Rule
	// Source identifies that cluster. It is 0 for an ACL that may be a copy, because a cluster with mirrors
	// had it before feature level 31.
	Source uint64
}

// CopiedUser is a user that was copied from another cluster.
type CopiedUser struct {
	User   string
	Source uint64 // as in CopiedRule
}

// DeadLetterUser is the client that chose a queue's dead-letter topic. It is zero if that is unknown.
type DeadLetterUser struct {
	User, Host       string
	Certified, Token bool   // how it logged in, if not with a password
	Groups           string // of the token, separated by line feeds
}

func (m *CopiedRule) layout() []field { return append(m.Rule.layout(), hexField("source", &m.Source)) }

func (m *CopiedUser) layout() []field {
	return []field{textField("user", &m.User), hexField("source", &m.Source)}
}

func (m *DeadLetterUser) layout() []field {
	return []field{
		textField("chosen_by", &m.User), textField("chosen_from", &m.Host), boolField("chosen_with_certificate", &m.Certified),
		boolField("chosen_with_token", &m.Token), textField("chosen_with_groups", &m.Groups),
	}
}
