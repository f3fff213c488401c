package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/troupe/internal/standby"
	"troupe/gateway/client"
)

// Native connects to a source that is Troupe over the native protocol. The caller must close it.
type Native struct {
	Addresses []string // if empty, the source's Kafka listener is asked for them
	Options   []client.Option
	standby.Logins
	NoSchemas bool // leave the schema registry alone

	followed map[string]string // see standby.Pass; only the carrier of access uses it

	mu    sync.Mutex
	last  link
	tried time.Time
}

// link is the outcome of an attempt to connect. It is zero if the source is not Troupe.
type link struct {
	client  *client.Client
	level   int64
	failure error // why client is nil
	denials int   // revocations and deny ACLs for subjects, if the Kafka listener has reported them
}

// reconnectInterval is how long a failure to connect is remembered.
const reconnectInterval = time.Minute

// troupeClusterID matches the ID of a Troupe cluster. Kafka's has 22 characters.
var troupeClusterID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// Close closes the connections.
func (n *Native) Close() {
	if n.last.client != nil {
		n.last.client.Close()
	}
}

// link connects if that is due. It returns an error only if the Kafka listener fails.
func (m *Migration) link(ctx context.Context) (l link, err error) {
	n := m.Native
	if n == nil {
		return l, nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.tried.IsZero() && (n.last.failure == nil || time.Since(n.tried) < reconnectInterval) {
		return n.last, nil
	}
	cluster, err := m.Source.Describe(ctx, m.Selection)
	if err != nil {
		return l, err
	}
	if troupeClusterID.MatchString(cluster.ID) {
		var addresses []string
		if addresses, l.denials, err = m.Source.describeNative(ctx); err != nil {
			return l, err
		} else if len(n.Addresses) > 0 {
			addresses = n.Addresses
		}
		l.failure = l.connect(ctx, cluster.ID, addresses, n.Options)
	}
	if ctx.Err() == nil {
		n.last, n.tried = l, time.Now()
	} else if l.client != nil {
		l.client.Close()
	}
	return l, ctx.Err()
}

func (l *link) connect(ctx context.Context, clusterID string, addresses []string, options []client.Option) error {
	if len(addresses) == 0 {
		return errors.New("the source does not report its native address; pass --from-broker")
	}
	c, err := client.New(append([]client.Option{
		client.WithBroker(addresses...), client.WithClientName("troupe-migrate"), client.WithRequestTimeout(pollTimeout),
	}, options...)...)
	if err != nil {
		return err
	}
	exported, err := c.ExportMetadata(ctx, false)
	if err == nil && exported.Cluster.String() != clusterID {
		err = fmt.Errorf("%s belongs to another cluster", addresses[0])
	}
	if err == nil {
		cluster, describeErr := c.DescribeCluster(ctx)
		if err = describeErr; err == nil {
			l.client, l.level = c, cluster.Level
			return nil
		}
	}
	c.Close()
	return fmt.Errorf("%v; use an --admin user of the source or --from-secret-file, and check --from-broker", err)
}

// describeNative returns nothing if the source is an older release, or denies the request.
func (s *Source) describeNative(ctx context.Context) (addresses []string, denials int, err error) {
	const addressesConfig, denialsConfig = "troupe.native.addresses", "troupe.native.denials"
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{addressesConfig, denialsConfig}},
	}
	resp, err := req.RequestWith(ctx, s.Client)
	if err != nil {
		return nil, 0, sourceError("describe the cluster", err)
	}
	for _, resource := range resp.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); kerr.IsRetriable(err) {
			return nil, 0, sourceError("describe the cluster", err)
		}
		for _, c := range resource.Configs {
			switch value := *cmp.Or(c.Value, new("")); {
			case c.Name == addressesConfig && value != "":
				addresses = strings.Split(value, ",")
			case c.Name == denialsConfig:
				denials, _ = strconv.Atoi(value) // 0 stands for unknown
			}
		}
	}
	return addresses, denials, nil
}
