package protocol

// AuthenticateRequest is one message of a login, in the words of a SASL mechanism. The first names the mechanism, those that follow may
// leave it out. A connection that is logged in may log in again as the same user.
type AuthenticateRequest struct {
	Mechanism string // SCRAM-SHA-256, SCRAM-SHA-512, or over TLS PLAIN
	Data      []byte
}

// AuthenticateResponse is what the mechanism answers.
type AuthenticateResponse struct {
	Data           []byte
	Done           bool  // the client is logged in; false: the mechanism expects another message
	LifetimeMillis int64 // after which the client has to log in again; 0: the login does not end by itself
}

// API returns APIAuthenticate.
func (*AuthenticateRequest) API() API { return APIAuthenticate }

// API returns APIAuthenticate.
func (*AuthenticateResponse) API() API { return APIAuthenticate }

func (m *AuthenticateRequest) layout() []field {
	return []field{textField("mechanism", &m.Mechanism), bytesField("data", &m.Data).required()}
}

func (m *AuthenticateRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AuthenticateRequest) decode(r *reader) { readStruct(r, m) }

func (m *AuthenticateResponse) layout() []field {
	return []field{bytesField("data", &m.Data), boolField("done", &m.Done), intField("lifetime_ms", &m.LifetimeMillis, 0)}
}

func (m *AuthenticateResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AuthenticateResponse) decode(r *reader) { readStruct(r, m) }
