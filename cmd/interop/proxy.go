package main

import (
	"io"
	"net"
)

// startProxies forwards each broker's client address to its address behind the proxy, as a load
// balancer or Docker's port mapping does. While a broker is down, its proxy accepts connections and
// closes them. The proxies report Fetch requests to c.fetches.
func (c *cluster) startProxies() error {
	for _, addresses := range c.layout.addresses {
		listener, err := net.Listen("tcp", addresses[clientPort])
		if err != nil {
			return err
		}
		c.proxies = append(c.proxies, listener)
		go func() {
			for {
				client, err := listener.Accept()
				if err != nil {
					return // The cluster was closed.
				}
				go c.forward(client, addresses[proxiedPort])
			}
		}()
	}
	return nil
}

// forward copies in both directions until either side closes its connection.
func (c *cluster) forward(client net.Conn, address string) {
	defer client.Close()
	broker, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer broker.Close()
		_ = c.fetches.copyRequests(broker, client) // Both sides see a failure as a closed connection.
	}()
	_, _ = io.Copy(client, broker)
}
