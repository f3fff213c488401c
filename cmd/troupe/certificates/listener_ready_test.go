package certificates

import (
	"net"
	"testing"
	"testing/synctest"
)

// pipeListener accepts the connections that are sent to it.
type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return nil }
func (l pipeListener) Close() error   { close(l); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func TestConnectionsStayInTheKernelWhileNobodyAccepts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kernel := make(pipeListener, 2*maxReady)
		l := &listener{
			Listener: kernel, results: make(chan acceptResult), ready: make(chan struct{}, maxReady), closed: make(chan struct{}),
		}
		go l.accept()
		defer l.Close()
		for range cap(kernel) {
			client, server := net.Pipe()
			defer client.Close()
			go client.Write([]byte("G"))
			kernel <- server
			synctest.Wait()
		}
		if len(kernel) < maxReady-1 {
			t.Errorf("%d connections were taken", cap(kernel)-len(kernel))
		}
		for range cap(kernel) {
			if _, err := l.Accept(); err != nil {
				t.Fatal(err)
			}
		}
	})
}
