package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"testing"

	"github.com/google/go-cmp/cmp"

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

// oldCluster returns a client of a broker that seems to be at a feature level, and to have no schema registry.
func oldCluster(t *testing.T, level id.Level, with ...troupetest.Option) *client.Client {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return &levelConn{Conn: olderBroker{conn, protocol.APIRegistry}, level: level}, err
	}
	return troupetest.Start(t, with...).Client(t, client.WithDialer(dial))
}

func TestRestoreChecksTheFeatureLevelFirst(t *testing.T) {
	from, dir := source(t, 1)
	m, _ := create(t, from, dir)
	old := oldCluster(t, catalog.MinLevel-1)
	for _, o := range []RestoreOptions{{}, {SchemasOnly: true}} {
		rejects(t, old, dir, m, o, "is at feature level 29, but this command needs 30; upgrade it first")
	}

	to := troupetest.Start(t, troupetest.WithFeatureLevel(catalog.MinLevel)).Client(t)
	m.Topics[0].Level = int32(catalog.SafeDefaults)
	rejects(t, to, dir, m, RestoreOptions{}, "level 31 is required for these topics: t (created at level 31); upgrade")
}

func TestBackupOfAClusterWithoutQueuesAndSchemas(t *testing.T) {
	t.Parallel()
	from, dir := oldCluster(t, catalog.Queues-1, troupetest.WithTopic("t", 1)), t.TempDir()
	produce(t, from, "t", 0, 1)
	if m, _ := create(t, from, dir); m.Format != 1 || m.Topics[0].Level != int32(catalog.Queues-1) {
		t.Errorf("format %d, topics %+v", m.Format, m.Topics)
	}
	to := troupetest.Start(t, troupetest.WithFeatureLevel(catalog.MinLevel)).Client(t)
	must(restore(t.Context(), to, dir, RestoreOptions{}))
	if diff := cmp.Diff(contents(t, from, "t"), contents(t, to, "t")); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
}
