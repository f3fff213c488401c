package actors

import (
	"encoding/binary"
	"time"

	"troupe/actors/internal/demotion"
	"troupe/partitions"
	"troupe/partitions/id"
)

// Brokers measure round trips to each other. A ping carries the sender's demotion.Report, and the
// pong echoes its first two fields.
//
//	14 ping   incarnation u64 | sent i64 | uptime i64 | write u32 | cause u8 | link since i64 | disk since i64
//	          | count u32, count × { node u64 | round trip u32 | heard u8 | reached u8 | behind u8
//	                               | starting u8 | via u64 }
//	15 pong   incarnation u64 | sent i64
//	17        the fields of a ping | readiness u8 | delayed u8 | unlisted u8
//
// Nodes ascend. sent, a monotonic time, and uptime are in nanoseconds. write and round trip are in
// microseconds. Kind 17 replaces 14 unless its last three fields are all 0.
const (
	pingStampBytes = 8 + 8
	pingHeadBytes  = pingStampBytes + 8 + 4 + 1 + 8 + 8 + 4
	pingPeerBytes  = 8 + 4 + 4 + 8
	pingTailBytes  = 3
)

// pingStamp says when a ping was sent.
type pingStamp struct {
	incarnation uint64
	sent        time.Duration
}

func pingFrame(s pingStamp, r *demotion.Report) []byte {
	kind := byte(framePing)
	if r.Startup != (partitions.Startup{}) {
		kind = frameStartupPing
	}
	b := startFrame(kind, pingHeadBytes+len(r.Peers)*pingPeerBytes+pingTailBytes)
	b = appendNumbers(b, int64(s.incarnation), int64(s.sent), int64(r.Uptime))
	b = append(binary.LittleEndian.AppendUint32(b, demotion.Micros(r.Write)), byte(r.Cause))
	b = binary.LittleEndian.AppendUint32(appendNumbers(b, int64(r.LinkSince), int64(r.DiskSince)), uint32(len(r.Peers)))
	for _, p := range r.Peers {
		b = binary.LittleEndian.AppendUint32(appendNumbers(b, int64(p.Node)), demotion.Micros(p.RoundTrip))
		b = appendBool(appendBool(appendBool(b, p.Heard), p.Reached), p.Behind)
		b = appendNumbers(appendBool(b, p.Starting), int64(p.Via))
	}
	if s := r.Startup; kind == frameStartupPing {
		b = appendBool(appendBool(append(b, byte(s.Readiness)), s.Delayed), s.Unlisted)
	}
	return b
}

func (r *frameReader) ping(kind byte, from id.Node) (pingStamp, *demotion.Report, error) {
	stamp := pingStamp{r.u64(), time.Duration(r.u64())}
	report := &demotion.Report{
		Node: from, Uptime: time.Duration(r.u64()), Write: r.micros(), Cause: partitions.DemotionCause(r.u8()),
		LinkSince: id.Timestamp(r.u64()), DiskSince: id.Timestamp(r.u64()),
		Peers: make([]demotion.Peer, r.count(pingPeerBytes)),
	}
	valid := report.Cause < partitions.DemotedDisk
	for i := range report.Peers {
		p := demotion.Peer{
			Node: id.Node(r.u64()), RoundTrip: r.micros(), Heard: r.bool(), Reached: r.bool(), Behind: r.bool(),
			Starting: r.bool(), Via: id.Node(r.u64()),
		}
		report.Peers[i], valid = p, valid && (i == 0 || report.Peers[i-1].Node < p.Node)
	}
	if kind == frameStartupPing {
		s := partitions.Startup{Readiness: partitions.Readiness(r.u8()), Delayed: r.bool(), Unlisted: r.bool()}
		report.Startup, valid = s, valid && s != partitions.Startup{} && s.Readiness <= partitions.FullyReady
	}
	if !valid {
		return pingStamp{}, nil, r.malformed("ping")
	}
	return stamp, report, r.end("ping")
}

func (r *frameReader) micros() time.Duration { return time.Duration(r.u32()) * time.Microsecond }

func pongFrame(s pingStamp) []byte {
	return appendNumbers(startFrame(framePong, pingStampBytes), int64(s.incarnation), int64(s.sent))
}

func (r *frameReader) pong() (pingStamp, error) {
	return pingStamp{r.u64(), time.Duration(r.u64())}, r.end("pong")
}
