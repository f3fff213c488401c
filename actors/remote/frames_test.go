package remote

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// TestFramesStay pins the bytes that follow the hellos.
func TestFramesStay(t *testing.T) {
	p := newPair(t)
	got := make(chan string, 1)
	const want = "\x00\x00\x00\x05frame" + "\x00\x00\x00\x00" + "\x00\x00\x00\x03abc" + "\xff\xff\xff\xff"
	listenAs(t, p, func(s stranger) {
		_, _ = readHello(s)
		s.send(responseOf(guest))
		b := make([]byte, len(want))
		_, _ = io.ReadFull(s, b[:len(b)-lengthBytes])
		s.send(keepalive)
		_, _ = io.ReadFull(s, b[len(b)-lengthBytes:])
		got <- string(b)
	})
	p.a.Send(guest.Node, []byte("frame"))
	p.a.Send(guest.Node, nil)
	p.a.SendParts(guest.Node, [][]byte{[]byte("a"), nil, []byte("bc")})
	if b := <-got; b != want {
		t.Errorf("got  %q\nwant %q", b, want)
	}
}

// FuzzFrameReader checks that the frames that are read are exactly the start of the input.
func FuzzFrameReader(f *testing.F) {
	for _, seed := range []string{"", framed("frame") + keepalive + framed(""), framed("cut")[:5], "\x00\x41\x00\x01", "\xff\xff\xff\xfe"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		var again strings.Builder
		for r := (frameReader{from: iotest.HalfReader(bytes.NewReader(wire)), allocate: allocate}); ; {
			frame, err := r.next()
			switch {
			case err == nil && len(frame) <= MaxFrame:
				again.WriteString(framed(string(frame)))
				continue
			case errors.Is(err, errKeepalive):
				again.WriteString(keepalive)
				continue
			case frame != nil, !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, errNotPermitted):
				t.Fatalf("a frame of %d bytes, %v", len(frame), err)
			case !bytes.HasPrefix(wire, []byte(again.String())):
				t.Fatalf("%x was read as %x", wire, again.String())
			}
			return
		}
	})
}

// TestInvalidFramesEndTheConnection has an admitted peer send what no broker does.
func TestInvalidFramesEndTheConnection(t *testing.T) {
	p := newPair(t)
	for name, wire := range map[string]string{
		"one byte too large": framed(strings.Repeat("x", MaxFrame+1)),
		"huge":               "\xff\xff\xff\xfe",
		"a second hello":     helloOf(guest),
		"text":               "GET / HTTP/1.1\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			s := dial(t, p.a.Addr(), nil).join(t, guest)
			s.send(wire + framed("after"))
			s.ends(t)
			if frames := p.a.strays(); len(frames) > 0 {
				t.Errorf("came through: %.100q", frames)
			}
			p.undisturbed(t)
		})
	}
	p.a.log.says(t, "foreign message", "127.0.0.1")
	if n := strings.Count(p.a.log.String(), "cause=\"foreign message\""); n != 1 {
		t.Errorf("%d lines of the log about one cause and peer, want 1", n)
	}
}

func TestFrameThatIsCutIsNotDelivered(t *testing.T) {
	p := newPair(t)
	s := dial(t, p.a.Addr(), nil).join(t, guest)
	s.send(framed("whole") + framed("cut short")[:8])
	_ = s.Conn.(interface{ CloseWrite() error }).CloseWrite()
	s.ends(t)
	if frames := p.a.strays(); len(frames) != 1 || frames[0] != "whole" {
		t.Errorf("came through: %q", frames)
	}
}
