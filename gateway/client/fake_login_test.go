package client

import (
	"errors"
	"strings"
	"sync"

	"github.com/xdg-go/scram"

	"troupe/gateway/protocol"
)

// fakeLogins makes a fake broker require logins.
type fakeLogins struct {
	mu        sync.Mutex
	users     map[string]string // their passwords
	instances map[string]int    // counts the creations of each name; a recreated user is a different user
	lifetime  int64             // of a login, in milliseconds
	begun     int
	failures  int
	impostor  string // sent instead of the server's proof, by a broker that lacks the password
}

// fakeLogin is a connection's login state.
type fakeLogin struct {
	user         string
	instance     int
	conversation *scram.ServerConversation
}

// put creates or recreates a user.
func (f *fakeLogins) put(user, password string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.users[user] = password
	f.instances[user]++
}

func (f *fakeLogins) delete(user string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.users, user)
	f.instances[user]++
}

// checkLogin returns the error for a connection that is not logged in.
func (f *fakeLogins) checkLogin(l *fakeLogin, m protocol.Message) *protocol.Error {
	switch m.(type) {
	case *protocol.HelloRequest, *protocol.PingRequest, *protocol.AuthenticateRequest:
		return nil
	}
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.users[l.user]; known && f.instances[l.user] == l.instance {
		return nil
	}
	return protocol.NewError(protocol.CodeLoginRequired, "log in first")
}

func (f *fakeLogins) step(l *fakeLogin, m *protocol.AuthenticateRequest) (*protocol.AuthenticateResponse, *protocol.Error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	reject := func() (*protocol.AuthenticateResponse, *protocol.Error) {
		f.failures++
		return nil, protocol.NewError(protocol.CodeLoginFailed, "the name or the password is wrong")
	}
	if m.Mechanism == Plain {
		f.begun++
		parts := strings.Split(string(m.Data), "\x00")
		if len(parts) != 3 || parts[2] == "" || f.users[parts[1]] != parts[2] {
			return reject()
		}
		l.user, l.instance = parts[1], f.instances[parts[1]]
		return &protocol.AuthenticateResponse{Done: true, LifetimeMillis: f.lifetime}, nil
	}
	if l.conversation == nil {
		f.begun++
		hash := scram.SHA256
		if m.Mechanism == ScramSHA512 {
			hash = scram.SHA512
		}
		server, err := hash.NewServer(func(user string) (scram.StoredCredentials, error) {
			password, known := f.users[user]
			if !known {
				return scram.StoredCredentials{}, errors.New("nobody")
			}
			c, err := hash.NewClientUnprepped(user, password, "")
			if err != nil {
				return scram.StoredCredentials{}, err
			}
			return c.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "0123456789abcdef", Iters: 4096})
		})
		if err != nil {
			return reject()
		}
		l.conversation = server.NewConversation()
	}
	resp, err := l.conversation.Step(string(m.Data))
	done := l.conversation.Done()
	switch {
	case done && f.impostor != "":
		return &protocol.AuthenticateResponse{Data: []byte(f.impostor), Done: true}, nil
	case err != nil:
		l.conversation = nil
		return reject()
	case !done:
		return &protocol.AuthenticateResponse{Data: []byte(resp)}, nil
	}
	l.user, l.instance = l.conversation.Username(), f.instances[l.conversation.Username()]
	l.conversation = nil
	return &protocol.AuthenticateResponse{Data: []byte(resp), Done: true, LifetimeMillis: f.lifetime}, nil
}
