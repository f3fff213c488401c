package migrate

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// levelConn is a connection whose responses name an older feature level instead of the newest.
type levelConn struct {
	net.Conn
	level  id.Level
	unread bytes.Buffer
}

func (c *levelConn) Read(b []byte) (int, error) {
	if c.unread.Len() == 0 {
		payload, err := protocol.ReadFrame(c.Conn, 1<<24)
		if err != nil {
			return 0, err
		}
		field := func(l id.Level) []byte { return append([]byte("\xa5level"), byte(l)) }
		c.unread.Write(binary.BigEndian.AppendUint32(nil, uint32(len(payload))))
		c.unread.Write(bytes.ReplaceAll(payload, field(catalog.NewestLevel), field(c.level)))
	}
	return c.unread.Read(b)
}

func TestTargetBelowTheMinimumLevelIsRefused(t *testing.T) {
	b := troupetest.Start(t)
	check := func(level id.Level) error {
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return &levelConn{Conn: conn, level: level}, err
		}
		return checkTarget(t.Context(), b.Client(t, client.WithDialer(dial)))
	}
	if err := check(catalog.MinLevel); err != nil {
		t.Error(err)
	}
	if err := check(25); err == nil || !strings.Contains(err.Error(), "at feature level 25, but this command needs 30") {
		t.Errorf("got %v", err)
	}
}
