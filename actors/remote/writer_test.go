package remote

import (
	"bytes"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"troupe/partitions/id"
)

// The receiver stalls until the sender's budget is full, so that frames wait in every buffer.
// Released parts are overwritten.
func TestFramesSurviveAFullConnection(t *testing.T) {
	for name, change := range map[string]func(*Options){"plain": func(*Options) {}, "secret": withSecrets(first)} {
		t.Run(name, func(t *testing.T) {
			w, resume := newDirectory(), make(chan struct{})
			limits := func(o *Options) { o.PeerBytes, o.timeouts = charge(MaxFrame), patient }
			a, b := w.open(t, 1, change, limits), w.open(t, 2, change, limits, func(o *Options) {
				receive := o.Receive
				o.Receive = func(from id.Node, frame []byte) { <-resume; receive(from, frame) }
			})
			a.Send(2, nil)
			a.reaches(t, reached{2, true})
			source := rand.NewChaCha8([32]byte{1})
			random := rand.New(source)
			want, released := [][]byte{{}}, atomic.Int64{}
			for {
				frame := make([]byte, random.IntN(2*writeBufferBytes>>random.IntN(16)))
				_, _ = source.Read(frame)
				sent, cut := bytes.Clone(frame), random.IntN(len(frame)+1)
				if !a.SendLeased(2, [][]byte{frame[:cut], frame[cut:]}, func() { clear(frame); released.Add(1) }) {
					break
				}
				want = append(want, sent)
			}
			close(resume)
			for i, frame := range want {
				if got := b.next(t).frame; !bytes.Equal(got, frame) {
					t.Fatalf("frame %d of %d differs: it has %d bytes, want %d", i, len(want), len(got), len(frame))
				}
			}
			a.Close()
			if n := int(released.Load()); n != len(want)-1 {
				t.Errorf("%d releases for %d frames", n, len(want)-1)
			}
		})
	}
}

func TestConcurrentSendersKeepTheirOrder(t *testing.T) {
	p := newPair(t, withSecrets(first))
	const senders, each = 4, 2000
	for sender := range uint64(senders) {
		go func() {
			for i := range uint64(each) {
				p.a.Send(2, numbered(sender<<32|i, 9))
			}
		}()
	}
	var next [senders]uint64
	for range senders * each {
		frame := p.b.next(t).frame
		sender := frame[3]
		if want := numbered(uint64(sender)<<32|next[sender], 9); !bytes.Equal(frame, want) {
			t.Fatalf("got %x, want %x", frame, want)
		}
		next[sender]++
	}
}
