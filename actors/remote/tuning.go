package remote

import (
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"
)

// queueFrames is where the library's queue to a peer begins; it grows, and PeerBytes bounds it.
const queueFrames = 1000

// oneAttempt has the library give a dialedLink up when it cannot connect: the peer tries again, with another one.
func oneAttempt(c *remote.Config) { c.MaxRetryCount = 1 }

const (
	headerBytes = 16 << 10
	answerBytes = 64 << 10 // of the few words that a peer answers
	// keepaliveTime and keepaliveWait notice a peer that stalls.
	keepaliveTime = 10 * time.Second
	keepaliveWait = 2 * time.Second
	// windowBytes is the HTTP/2 flow control window, and so the most that a peer can send ahead of
	// Receive. It is the largest window that gRPC would choose itself. To choose one, gRPC answers
	// data with a ping, which doubles the packets and wake-ups for small frames.
	windowBytes = 16 << 20
	// socketBytes is the size of gRPC's write and read buffers for frames.
	socketBytes = 256 << 10
	// dataFrameBytes is the size of the largest HTTP/2 frame that gRPC accepts.
	dataFrameBytes = 16 << 10
)

// dataFramePool is a mem.BufferPool for the HTTP/2 frames that a server reads. Unlike gRPC's default
// pool, it does not zero buffers that are about to be overwritten.
type dataFramePool struct{ full sync.Pool }

// Get implements mem.BufferPool.
func (p *dataFramePool) Get(length int) *[]byte {
	if length <= dataFrameBytes/4 || length > dataFrameBytes {
		return mem.DefaultBufferPool().Get(length)
	}
	b, ok := p.full.Get().(*[]byte)
	if !ok {
		b = new(make([]byte, dataFrameBytes))
	}
	*b = (*b)[:length]
	return b
}

// Put implements mem.BufferPool.
func (p *dataFramePool) Put(b *[]byte) {
	if cap(*b) == dataFrameBytes {
		p.full.Put(b)
		return
	}
	mem.DefaultBufferPool().Put(b)
}

// serverOptions are how others are answered. One connection carries one stream, and goes when it carries none.
func (l *Link) serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.Creds(l.transport),
		grpc.UnaryInterceptor(l.refuseCall),
		grpc.StreamInterceptor(l.serveStream),
		grpc.ForceServerCodecV2(newCodec()),
		experimental.BufferPool(new(dataFramePool)),
		grpc.StaticStreamWindowSize(windowBytes),
		grpc.StaticConnWindowSize(windowBytes),
		grpc.ReadBufferSize(socketBytes),
		grpc.MaxRecvMsgSize(messageBytes),
		grpc.MaxSendMsgSize(answerBytes),
		grpc.MaxHeaderListSize(headerBytes),
		grpc.MaxConcurrentStreams(1),
		grpc.ConnectionTimeout(connectTime),
		grpc.WaitForHandlers(true),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: keepaliveTime, Time: keepaliveTime, Timeout: keepaliveWait,
		}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: keepaliveTime / 2}),
	}
}

// dialOptions are how others are dialed. They replace the library's, among which is to encrypt nothing. Nothing here tries
// again on its own: peers do.
func (l *Link) dialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithTransportCredentials(l.transport),
		grpc.WithContextDialer(l.dial),
		grpc.WithStreamInterceptor(l.openStream),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(answerBytes), grpc.MaxCallSendMsgSize(messageBytes)),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(newCodec())),
		grpc.WithWriteBufferSize(socketBytes),
		grpc.WithMaxHeaderListSize(headerBytes),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveWait}),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(),
		grpc.WithIdleTimeout(0),
	}
}
