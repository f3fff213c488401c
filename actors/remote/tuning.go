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

// queueFrames is the initial size of the library's queue for a peer, which would otherwise take 16 MB.
const queueFrames = 1000

// oneAttempt makes the library give up a dialedLink that cannot connect. The peer retries with a
// new one.
func oneAttempt(c *remote.Config) { c.MaxRetryCount = 1 }

const (
	headerBytes      = 16 << 10
	maxResponseBytes = 64 << 10 // a peer's response is tiny
	// keepaliveTime and keepaliveTimeout detect a stalled peer.
	keepaliveTime    = 10 * time.Second
	keepaliveTimeout = 2 * time.Second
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

// serverOptions configure the gRPC server. A connection carries one stream, and is closed when it
// has none.
func (l *Link) serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.Creds(l.transport),
		grpc.UnaryInterceptor(l.rejectCall),
		grpc.StreamInterceptor(l.serveStream),
		grpc.ForceServerCodecV2(newCodec()),
		experimental.BufferPool(new(dataFramePool)),
		grpc.StaticStreamWindowSize(windowBytes),
		grpc.StaticConnWindowSize(windowBytes),
		grpc.ReadBufferSize(socketBytes),
		grpc.MaxRecvMsgSize(messageBytes),
		grpc.MaxSendMsgSize(maxResponseBytes),
		grpc.MaxHeaderListSize(headerBytes),
		grpc.MaxConcurrentStreams(1),
		grpc.ConnectionTimeout(connectTimeout),
		grpc.WaitForHandlers(true),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: keepaliveTime, Time: keepaliveTime, Timeout: keepaliveTimeout,
		}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: keepaliveTime / 2}),
	}
}

// dialOptions configure gRPC clients. They replace the library's options, which disable encryption.
// gRPC's retries are off, because peer does the retrying.
func (l *Link) dialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithTransportCredentials(l.transport),
		grpc.WithContextDialer(l.dial),
		grpc.WithStreamInterceptor(l.openStream),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponseBytes), grpc.MaxCallSendMsgSize(messageBytes)),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(newCodec())),
		grpc.WithWriteBufferSize(socketBytes),
		grpc.WithMaxHeaderListSize(headerBytes),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveTimeout}),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(),
		grpc.WithIdleTimeout(0),
	}
}
