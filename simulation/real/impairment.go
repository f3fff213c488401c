package real

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// impairment is what happens to the packets of a link, in each direction.
type impairment struct {
	delay time.Duration
	loss  float64 // the fraction that is dropped
}

const (
	// packetBytes is the MTU of a TUN device.
	packetBytes = 1500
	// maxDelayed limits the packets under way in one direction. The kernel drops any more.
	maxDelayed = 8192
)

// tunnelDevices numbers the TUN devices of this process.
var tunnelDevices atomic.Uint32

// tunnels routes the packets between some pairs of sites through this process, which impairs them.
// Unlike netem, this needs no optional queueing discipline in the kernel. Other traffic stays on the
// bridge. The zero value has no tunnel.
type tunnels struct {
	devices []*os.File
	working sync.WaitGroup
	packets atomic.Int64 // the IPv4 packets that were delayed or dropped
}

// add impairs the link between two sites, including its open connections. The caller must call
// close, also after an error.
func (t *tunnels) add(a, b site, how impairment) error {
	var ends [2]*os.File
	var routes []string
	for i, s := range []site{a, b} {
		name := fmt.Sprintf("tr%dt%x", os.Getpid(), uint16(tunnelDevices.Add(1)))
		device, err := openTUN(name)
		if err != nil {
			return err
		}
		ends[i], t.devices = device, append(t.devices, device)
		if err := ip(fmt.Sprintf("link set %s netns %s mtu %d up", name, s.namespace, packetBytes)); err != nil {
			return err
		}
		// An address with a peer also adds the route to that peer.
		peer := []site{b, a}[i]
		routes = append(routes, fmt.Sprintf("-n %s addr add %s peer %s dev %s", s.namespace, s.address, peer.address, name))
	}
	t.working.Go(func() { t.forward(ends[0], ends[1], how) })
	t.working.Go(func() { t.forward(ends[1], ends[0], how) })
	return errors.Join(ip(routes[0]), ip(routes[1]))
}

// forward passes packets on in order, until from is closed.
func (t *tunnels) forward(from, to *os.File, how impairment) {
	type packet struct {
		data []byte
		due  time.Time
	}
	delayed := make(chan packet, maxDelayed)
	defer close(delayed)
	t.working.Go(func() {
		for p := range delayed {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // a failure is one more lost packet
		}
	})
	buffer := make([]byte, packetBytes)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if buffer[0]>>4 != 4 {
			continue // IPv6 router discovery
		}
		t.packets.Add(1)
		if rand.Float64() >= how.loss {
			delayed <- packet{bytes.Clone(buffer[:n]), time.Now().Add(how.delay)}
		}
	}
}

// close returns all links to the bridge. Packets that are under way are lost.
func (t *tunnels) close() {
	for _, device := range t.devices {
		_ = device.Close() // the kernel removes its route
	}
	t.working.Wait()
	t.devices = nil
}

// checkTunnels returns why links cannot be impaired, or nil.
func (w *network) checkTunnels() error {
	if !w.namespaces {
		return errors.New("no network namespaces: " + w.why)
	}
	var t tunnels
	defer t.close()
	return t.add(w.site(0), w.site(1), impairment{})
}
