package main

import (
	"io"
	"net"
)

// startProxies forwards each broker's client address to its address behind the proxy, as a load
// balancer or Docker's port mapping does. While a broker is down, its proxy accepts connections and
// closes them. The proxies report Fetch requests to c.fetches, and
// the size of responses to c.traffic.
func (c *cluster) startProxies() error {
	for i, addresses := range c.layout.addresses {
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
				go c.forward(client, i)
			}
		}()
	}
	return nil
}

// forward copies in both directions until either side closes its connection.
func (c *cluster) forward(client net.Conn, i int) {
	defer client.Close()
	broker, err := net.Dial("tcp", c.layout.addresses[i][proxiedPort])
	if err != nil {
		return
	}
	toBroker, toClient := c.traffic.wrap(i, broker, client)
	go func() {
		defer broker.Close()
		_ = c.fetches.copyRequests(toBroker, client) // Both sides see a failure as a closed connection.
	}()
	_, _ = io.Copy(toClient, broker)
}
