package remote

import (
	"testing"

	"google.golang.org/grpc"
)

// recordingStream passes on the number of frames in each batch.
type recordingStream struct {
	grpc.ClientStream
	batches chan int
}

func (s recordingStream) SendMsg(m any) error {
	s.batches <- len(m.(*outgoingBatch).frames)
	return nil
}

func TestWriterMergesFramesUpToTheLimit(t *testing.T) {
	p := &peer{link: &Link{options: Options{PeerBytes: 1 << 20}}}
	d := &dialedLink{to: p, wake: make(chan struct{}, 1)}
	p.dialed = d
	for range mergedFrames + 3 {
		p.send(queuedFrame{})
	}
	stream, ended := recordingStream{batches: make(chan int)}, make(chan struct{})
	go func() {
		defer close(ended)
		(&outbound{ClientStream: stream, dialed: d}).write(new(outgoingBatch))
	}()
	if first, second := <-stream.batches, <-stream.batches; first != mergedFrames || second != 3 {
		t.Errorf("the batches have %d and %d frames, want %d and 3", first, second, mergedFrames)
	}
	p.send(queuedFrame{})
	if n := <-stream.batches; n != 1 {
		t.Errorf("a later batch has %d frames, want 1", n)
	}
	p.mu.Lock()
	d.ended = true
	p.mu.Unlock()
	d.wakeWriter()
	<-ended
}
