package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"troupe/gateway/tools/task"
)

// forward passes connections to a port of localhost on to a target that accepts them, until ctx ends.
// The port therefore works while any broker does.
func forward(ctx context.Context, port string, targets []string) error {
	// macOS would let the listeners below hide another program's wildcard listener.
	if other, err := net.DialTimeout("tcp", "127.0.0.1:"+port, time.Second); err == nil {
		other.Close()
		return fmt.Errorf("port %s: %w", port, syscall.EADDRINUSE)
	}
	v4, err := net.Listen("tcp", "127.0.0.1:"+port)
	if err != nil {
		return err
	}
	// Some clients try only the IPv6 address of localhost. A machine may not have one.
	switch v6, err := net.Listen("tcp", "[::1]:"+port); {
	case errors.Is(err, syscall.EADDRINUSE):
		return errors.Join(err, v4.Close())
	case err == nil:
		go acceptAndRelay(ctx, v6, targets)
	}
	go acceptAndRelay(ctx, v4, targets)
	return nil
}

func acceptAndRelay(ctx context.Context, l net.Listener, targets []string) {
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		if client, err := l.Accept(); err == nil {
			go relay(client, targets)
			targets = slices.Concat(targets[1:], targets[:1]) // so that a retry gets past a paused broker
		} else if task.Sleep(ctx, 50*time.Millisecond) != nil { // file descriptors may have run out
			return
		}
	}
}

func relay(client net.Conn, targets []string) {
	defer client.Close()
	for _, target := range targets {
		server, err := net.DialTimeout("tcp", target, time.Second)
		if err != nil {
			continue
		}
		go func() {
			_, _ = io.Copy(server, client)
			_ = server.(*net.TCPConn).CloseWrite() // responses may still follow
		}()
		_, _ = io.Copy(client, server)
		server.Close()
		return
	}
}
