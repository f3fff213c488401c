package real

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// addresses checks the metadata that brokers return to Kafka clients. Each broker must keep its ID
// and address, and a partition must have one leader in each epoch.
type addresses struct {
	run       *run
	responses int
	numbers   map[int32]string
	leaders   map[[2]int32]int32 // by partition and epoch
}

// watch polls all brokers for Metadata until the context ends. It ignores brokers that do not
// respond.
func (a *addresses) watch(ctx context.Context) {
	ticker := time.NewTicker(5 * beat)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for _, b := range a.run.brokers {
			if m, err := metadata(ctx, b.kafka); err == nil {
				a.responses++
				if wrong := a.check(b.kafka, m); wrong != "" {
					a.run.chronicle.violate("wrong-address", b.name+" reported to Kafka clients that "+wrong)
				}
			}
		}
	}
}

// check returns what is wrong with a response from the broker at an address, or "".
func (a *addresses) check(at string, m *kmsg.MetadataResponse) string {
	for _, b := range m.Brokers {
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		if len(m.Brokers) == 1 && b.NodeID == 0 && address == at {
			return "" // it presents itself as the whole cluster, or is the only broker left
		}
		if !slices.ContainsFunc(a.run.brokers, func(b *broker) bool { return b.kafka == address }) {
			return fmt.Sprintf("broker %d is at %s, but no broker has that address", b.NodeID, address)
		}
		if known, ever := a.numbers[b.NodeID]; ever && known != address {
			return fmt.Sprintf("broker %d is at %s, but it was at %s earlier", b.NodeID, address, known)
		}
		a.numbers[b.NodeID] = address
	}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			epoch := [2]int32{p.Partition, p.LeaderEpoch}
			if known, ever := a.leaders[epoch]; ever && known != p.Leader {
				return fmt.Sprintf(
					"broker %d is the leader of partition %d in epoch %d, but that epoch's leader was broker %d",
					p.Leader, p.Partition, p.LeaderEpoch, known)
			}
			if p.LeaderEpoch >= 0 {
				a.leaders[epoch] = p.Leader
			}
		}
	}
	return ""
}

// metadata requests the test topic's metadata from one broker, over a new connection.
func metadata(ctx context.Context, address string) (*kmsg.MetadataResponse, error) {
	connection, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	if err := connection.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return nil, err
	}
	topic, request := topicName, kmsg.NewPtrMetadataRequest()
	request.Version, request.Topics = 8, []kmsg.MetadataRequestTopic{{Topic: &topic}}
	if _, err := connection.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)); err != nil {
		return nil, err
	}
	var header [8]byte // the length and the correlation ID
	if _, err := io.ReadFull(connection, header[:]); err != nil {
		return nil, err
	}
	const maxBytes = 1 << 20
	length := binary.BigEndian.Uint32(header[:])
	if length < 4 || length > maxBytes {
		return nil, fmt.Errorf("invalid response size: %d bytes", length)
	}
	body := make([]byte, length-4)
	if _, err := io.ReadFull(connection, body); err != nil {
		return nil, err
	}
	resp := request.ResponseKind().(*kmsg.MetadataResponse)
	return resp, resp.ReadFrom(body)
}
