package gateway

import (
	"bufio"
	"context"
	"net"
	"sync"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// Absent sends the error from why to every client that connects to l, until ctx ends. It is for a
// broker that cannot serve yet. The listener stays open for the Server that takes it over. The
// error should be retriable. It is sent as a frame of the native protocol, which p must be.
func Absent(ctx context.Context, l *net.TCPListener, p exchange.Protocol, e Encryption, limits Limits,
	why func() *protocol.Error,
) {
	limits = limits.WithDefaults()
	from := port{Encryption: e, protocol: p, handshakes: newHandshakeSlots()}
	woken := make(chan struct{})
	context.AfterFunc(ctx, func() {
		_ = l.SetDeadline(time.Now())
		close(woken)
	})
	var senders sync.WaitGroup
	slots := make(chan struct{}, maxRejecting)
	for {
		conn, err := l.Accept()
		if err != nil {
			if ctx.Err() != nil {
				break
			}
			time.Sleep(acceptPause)
			continue
		}
		select {
		case slots <- struct{}{}:
			senders.Go(func() {
				from.sendAndClose(conn, protocol.EncodeError(0, why()), limits.LingerTime)
				<-slots
			})
		default:
			conn.Close()
		}
	}
	senders.Wait()
	<-woken
	_ = l.SetDeadline(time.Time{})
}

// sendAndClose sends last in place of the response to a client's first request, and closes the
// connection.
func (p *port) sendAndClose(conn net.Conn, last protocol.Frame, lingerTime time.Duration) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(lingerTime))
	if p.TLS != nil {
		if last == nil {
			return
		}
		from := bufio.NewReader(conn)
		first, err := from.Peek(1)
		switch {
		case err == nil && first[0] == tlsFirstByte:
			if secure, err := serverHandshake(conn, from, p.TLS, p.handshakes); err == nil && secure.writeAll(net.Buffers(last)) == nil {
				secure.close()
				linger(conn, lingerTime)
			}
			return
		case err != nil && !p.Plain:
			return
		case !p.Plain:
			last = p.protocol.NeedsTLS()
		}
	}
	_ = conn.SetWriteDeadline(time.Now().Add(lingerTime))
	buffers := net.Buffers(last)
	if _, err := buffers.WriteTo(conn); err == nil { // otherwise the client is gone
		linger(conn, lingerTime)
	}
}
