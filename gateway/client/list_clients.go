package client

import (
	"context"
	"runtime/debug"
	"sync"

	"troupe/gateway/protocol"
)

// ClientFilter selects clients by topic, user and client ID. The zero value selects all.
type ClientFilter = protocol.ListClientsRequest

// The result of [Client.ListClients]. See package protocol for the fields.
type (
	ListClientsResponse = protocol.ListClientsResponse
	ListedClient        = protocol.ListedClient
	TopicTraffic        = protocol.TopicTraffic
	ClientError         = protocol.ClientError
)

// ListClients returns the clients of all brokers that are connected, or were within the last 15
// minutes. It needs the permission to describe the cluster, and omits topics that the user may not
// describe. A broker that is down causes no error: the response lists it as missing.
func (c *Client) ListClients(ctx context.Context, filter ClientFilter) (*protocol.ListClientsResponse, error) {
	resp := new(protocol.ListClientsResponse)
	if err := c.cluster.query(ctx, "list clients", &filter, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// softwareName identifies this library to brokers.
const softwareName = "troupe-go"

// softwareVersion returns the version of this library's module, or "" if the build has none.
var softwareVersion = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range append(info.Deps, &info.Main) {
			if module.Path == "troupe" && module.Replace == nil && module.Version != "(devel)" {
				return module.Version
			}
		}
	}
	return ""
})
