package membership

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"troupe/partitions/id"
)

// firewall drops outgoing UDP until open is set.
type firewall struct {
	*transport
	open atomic.Bool
}

func (f *firewall) wrap(t *transport) memberlist.Transport {
	f.transport = t
	return f
}

func (f *firewall) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if !f.open.Load() {
		return time.Now(), nil
	}
	return f.transport.WriteToAddress(b, to)
}

// poll waits until is returns true.
func poll(t *testing.T, what string, is func() bool) {
	t.Helper()
	for tick, end := time.Tick(quick.Gossip), time.Now().Add(timeout); !is(); {
		if (<-tick).After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func TestNoticesArriveWithoutUDP(t *testing.T) {
	t.Parallel()
	var reserved atomic.Uint64
	var outdated, fenced atomic.Bool
	keys, patient := [][]byte{newKey()}, Timing{Probe: time.Hour}
	a := open(t, Options{Self: Member{Node: 1, Cluster: ours}, Keys: keys, Timing: patient,
		Reservation: func(r Reservation) { reserved.Store(r.Reserved) }, Outdated: func(id.Node) { outdated.Store(true) }})
	second := open(t, Options{Self: Member{Node: 9, Cluster: ours + 1}, Keys: keys,
		MissingBroker: func(MissingBroker) { fenced.Store(true) }})
	b := open(t, Options{Self: Member{Node: 2, Cluster: ours}, Keys: keys, Timing: patient,
		Seeds: []string{a.Gossip()}, wrap: new(firewall).wrap})
	a.awaitAlive(1, 2)
	b.awaitAlive(1, 2)
	b.AnnounceMissing(3, second.Gossip())
	b.AnnounceReservation(1001)
	b.AnnounceReservation(2001)
	b.AnnounceOutdated()
	poll(t, "the notices", func() bool { return fenced.Load() && outdated.Load() && reserved.Load() == 2001 })
}

func TestMissingUDPIsReportedUntilItWorks(t *testing.T) {
	t.Parallel()
	var f firewall
	a := member(t, 1)
	open(t, Options{Self: Member{Node: 2, Cluster: ours}, Seeds: []string{a.Gossip()}, wrap: f.wrap})
	poll(t, "the report", func() bool { return slices.Equal(a.WithoutUDP(), []id.Node{2}) })
	f.open.Store(true)
	poll(t, "its end", func() bool { return a.WithoutUDP() == nil && len(alive(a.View())) == 2 })
}

func TestNoticeStreamsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tried []byte
		var result error
		hung := make(chan struct{})
		defer close(hung)
		n := noticeStreams{routes: map[noticeRoute]*noticeStream{}, deliver: func(address string, b []byte) error {
			if address == "hung" {
				<-hung
				return nil
			}
			<-time.After(time.Millisecond)
			tried = append(tried, b[1])
			return result
		}}
		n.send("hung", []byte{reservationNotice}, noticeRepeat)
		expect := func(sent, want string) {
			t.Helper()
			tried = nil
			for _, b := range []byte(sent) {
				n.send("a", []byte{reservationNotice, b}, noticeRepeat)
				synctest.Wait()
			}
			n.flush()
			synctest.Wait()
			if string(tried) != want {
				t.Errorf("of the notices %q, %q were tried; want %q", sent, tried, want)
			}
		}
		expect("123", "13")
		expect("3", "")
		<-time.After(noticeRepeat)
		result = errors.New("refused")
		expect("3", "3")
		expect("3", "3")
	})
}
