package protocol

import "fmt"

// This file has the messages for users that log in with a password.

// MaxCredentials is the maximum number of credentials in one request. It exceeds the number of
// mechanisms.
const MaxCredentials = 8

// Secret holds sensitive bytes. It is always formatted as "(hidden)", including in JSON and logs.
type Secret []byte

const hidden = "(hidden)"

// Format implements fmt.Formatter.
func (Secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(hidden)) }

// MarshalText implements encoding.TextMarshaler, for JSON and logs.
func (Secret) MarshalText() ([]byte, error) { return []byte(hidden), nil }

// Credential is the data that a broker needs to verify a password with one SCRAM mechanism. It does
// not contain the password.
type Credential struct {
	Mechanism      string // "SCRAM-SHA-256" or "SCRAM-SHA-512"
	Iterations     int32
	Salt           []byte
	SaltedPassword Secret // PBKDF2 of the password, with the mechanism's hash function and digest length
}

func (c *Credential) layout() []field {
	return []field{
		textField("mechanism", &c.Mechanism).required(), intField("iterations", &c.Iterations, 0).required(),
		bytesField("salt", &c.Salt).required(), bytesField("salted_password", &c.SaltedPassword).required(),
	}
}

// PutUserRequest creates a user or updates its credentials. Credentials for other mechanisms are
// kept.
type PutUserRequest struct {
	User        string
	Credentials []Credential
}

// PutUserResponse is sent once the responding broker has applied the change. The others follow
// promptly.
type PutUserResponse struct{}

// DeleteUserRequest deletes a user, or only its credentials for some mechanisms.
type DeleteUserRequest struct {
	User       string
	Mechanisms []string // empty deletes the user
}

// DeleteUserResponse is sent once the responding broker has applied the change. The others follow
// promptly.
type DeleteUserResponse struct{}

// ListUsersRequest requests all users.
type ListUsersRequest struct{}

// ListUsersResponse lists the users, sorted by name.
type ListUsersResponse struct{ Users []ListedUser }

// ListedUser is a user and the user's SCRAM mechanisms.
type ListedUser struct {
	User        string
	Credentials []ListedCredential
}

func (u *ListedUser) layout() []field {
	return []field{textField("user", &u.User), listField("credentials", &u.Credentials, MaxCredentials)}
}

// ListedCredential is the non-secret part of a credential.
type ListedCredential struct {
	Mechanism  string
	Iterations int32
}

func (c *ListedCredential) layout() []field {
	return []field{textField("mechanism", &c.Mechanism), intField("iterations", &c.Iterations, 0)}
}

// API returns APIPutUser.
func (*PutUserRequest) API() API { return APIPutUser }

func (m *PutUserRequest) layout() []field {
	return []field{textField("user", &m.User).required(), listField("credentials", &m.Credentials, MaxCredentials).required()}
}

func (m *PutUserRequest) encode(w *writer) { w.put(m.layout()) }
func (m *PutUserRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIPutUser.
func (*PutUserResponse) API() API { return APIPutUser }

func (*PutUserResponse) encode(w *writer) { w.put(nil) }
func (*PutUserResponse) decode(r *reader) { r.get(nil) }

// API returns APIDeleteUser.
func (*DeleteUserRequest) API() API { return APIDeleteUser }

func (m *DeleteUserRequest) layout() []field {
	return []field{textField("user", &m.User).required(), textsField("mechanisms", &m.Mechanisms, MaxCredentials)}
}

func (m *DeleteUserRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteUserRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIDeleteUser.
func (*DeleteUserResponse) API() API { return APIDeleteUser }

func (*DeleteUserResponse) encode(w *writer) { w.put(nil) }
func (*DeleteUserResponse) decode(r *reader) { r.get(nil) }

// API returns APIListUsers.
func (*ListUsersRequest) API() API { return APIListUsers }

func (*ListUsersRequest) encode(w *writer) { w.put(nil) }
func (*ListUsersRequest) decode(r *reader) { r.get(nil) }

// API returns APIListUsers.
func (*ListUsersResponse) API() API { return APIListUsers }

func (m *ListUsersResponse) layout() []field {
	return []field{listField("users", &m.Users, maxSecurityItems)}
}

func (m *ListUsersResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListUsersResponse) decode(r *reader) { readStruct(r, m) }
