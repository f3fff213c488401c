package httpapi

import (
	"bytes"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"sync/atomic"
	"syscall"
)

// brokerHeader names the broker that sent a response. In a request it names one that must not get it.
const brokerHeader = "Proxy-Broker"

// roundRobin sends each request to the next broker. Like nginx, it tries another if the connection is
// refused or a GET has failed, because EventSource gives up after a 502.
type roundRobin struct {
	addresses []string
	turns     atomic.Uint32
}

func newProxy(addresses []string) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme = "http" },
		Transport: &roundRobin{addresses: addresses}, ErrorLog: log.New(io.Discard, "", 0),
	}
}

// RoundTrip implements http.RoundTripper.
func (p *roundRobin) RoundTrip(req *http.Request) (resp *http.Response, err error) {
	var body []byte
	if req.Body != nil {
		defer req.Body.Close()
		if body, err = io.ReadAll(req.Body); err != nil {
			return nil, err
		}
	}
	first := int(p.turns.Add(1))
	for n := range p.addresses {
		out := req.Clone(req.Context())
		if out.URL.Host = p.addresses[(first+n)%len(p.addresses)]; out.URL.Host == req.Header.Get(brokerHeader) {
			continue
		}
		if len(body) > 0 {
			out.Body = io.NopCloser(bytes.NewReader(body))
		}
		if resp, err = httpClient.Transport.RoundTrip(out); err == nil {
			resp.Header.Set(brokerHeader, out.URL.Host)
			return resp, nil
		}
		if req.Method != http.MethodGet && !errors.Is(err, syscall.ECONNREFUSED) {
			break
		}
	}
	return nil, err
}
