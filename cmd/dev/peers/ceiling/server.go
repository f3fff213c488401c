package ceiling

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxRequestBytes is Kafka's default limit.
const maxRequestBytes = 100 << 20

// Server accepts Kafka clients on loopback.
type Server struct {
	listener net.Listener
	stop     context.CancelFunc
	running  sync.WaitGroup

	mu        sync.Mutex
	topics    map[string]*topic
	producers int64 // the last producer ID
}

// Start starts a server on a free port.
func Start() (*Server, error) { return StartTLS(nil) }

// StartTLS is Start for a server that requires TLS, unless config is nil.
func StartTLS(config *tls.Config) (*Server, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}
	ctx, stop := context.WithCancel(context.Background())
	s := &Server{listener: listener, stop: stop, topics: map[string]*topic{}}
	s.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			s.running.Go(func() {
				defer conn.Close()
				defer context.AfterFunc(ctx, func() { conn.Close() })()
				_ = s.serve(conn) // the client reports the closed connection
			})
		}
	})
	return s, nil
}

// Addr returns the server's address.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Close closes the listener and all connections, and waits for their goroutines.
func (s *Server) Close() error {
	err := s.listener.Close()
	s.stop()
	s.running.Wait()
	return err
}

// serve responds to a connection's requests until one fails.
func (s *Server) serve(conn net.Conn) error {
	var in, out []byte
	for r := bufio.NewReader(conn); ; {
		var prefix [4]byte
		if _, err := io.ReadFull(r, prefix[:]); err != nil {
			return err
		}
		n := int(binary.BigEndian.Uint32(prefix[:]))
		if n > maxRequestBytes {
			return errors.New("request too large")
		}
		in = slices.Grow(in[:0], n)[:n]
		if _, err := io.ReadFull(r, in); err != nil {
			return err
		}
		request, correlation, err := decode(in)
		if err != nil {
			return err
		}
		response := s.handle(request)
		out = kbin.AppendInt32(append(out[:0], 0, 0, 0, 0), correlation)
		if response.IsFlexible() && request.Key() != kmsg.ApiVersions.Int16() {
			out = append(out, 0) // no tags
		}
		out = response.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-len(prefix)))
		if _, err := conn.Write(out); err != nil {
			return err
		}
	}
}

// decode returns the request in a frame, and its correlation ID.
func decode(frame []byte) (kmsg.Request, int32, error) {
	r := kbin.Reader{Src: frame}
	key, version, correlation := r.Int16(), r.Int16(), r.Int32()
	r.NullableString() // the client ID
	if _, ok := maxVersions[kmsg.Key(key)]; !ok || !r.Ok() {
		return nil, 0, errors.New("unsupported request")
	}
	request := kmsg.RequestForKey(key)
	request.SetVersion(version)
	if request.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	return request, correlation, request.ReadFrom(r.Src)
}
