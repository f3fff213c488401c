package keys

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"
	"time"
)

// connection is an HTTP/1.1 client for one request at a time. net/http's client would take a large share of the
// CPU time that the brokers need.
type connection struct {
	address string
	conn    net.Conn // nil until the first request, and after an error
	in      *bufio.Reader
	head    []byte
	body    bytes.Buffer // of the last response
}

// connect returns n connections, which go to the brokers in turn.
func (c *cluster) connect(n int) (all []*connection, closeAll func()) {
	for i := range n {
		all = append(all, &connection{address: c.rest[i%brokers]})
	}
	return all, func() {
		for _, conn := range all {
			conn.close()
		}
	}
}

func (c *connection) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// do sends a request, and returns the status. Each line of header ends with CRLF.
func (c *connection) do(method, path, header string, body []byte) (status int, err error) {
	if c.conn == nil {
		if c.conn, err = net.DialTimeout("tcp", c.address, stallTimeout); err != nil {
			return 0, err
		}
		c.in = bufio.NewReaderSize(c.conn, 16<<10)
	}
	c.head = fmt.Appendf(c.head[:0], "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n%s\r\n",
		method, path, c.address, len(body), header)
	if err = c.conn.SetDeadline(time.Now().Add(stallTimeout)); err == nil {
		_, err = (&net.Buffers{c.head, body}).WriteTo(c.conn)
	}
	if err == nil {
		status, err = readResponse(c.in, &c.body)
	}
	if err != nil {
		c.close()
	}
	return status, err
}

// expect is do for a request that must succeed.
func (c *connection) expect(method, path, header string, body []byte) error {
	status, err := c.do(method, path, header, body)
	if err == nil && status != http.StatusOK {
		return c.unexpected(path, status)
	}
	return err
}

func (c *connection) unexpected(path string, status int) error {
	return fmt.Errorf("%s: unexpected response with status %d: %.300s", path, status, c.body.Bytes())
}

// version returns that field of the last response.
func (c *connection) version() (string, error) {
	_, rest, _ := bytes.Cut(c.body.Bytes(), []byte(`"version":`))
	if end := bytes.IndexAny(rest, ",}"); end > 0 {
		return string(rest[:end]), nil
	}
	return "", fmt.Errorf("the response has no version: %.300s", c.body.Bytes())
}

// readResponse reads a response that has a length or chunks, and no trailers.
func readResponse(in *bufio.Reader, body *bytes.Buffer) (status int, err error) {
	length := -1
	for {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		if line = bytes.TrimSpace(line); len(line) == 0 {
			break
		}
		if rest, ok := bytes.CutPrefix(line, []byte("HTTP/1.1 ")); ok && len(rest) >= 3 {
			status, err = strconv.Atoi(string(rest[:3]))
		} else if rest, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			length, err = strconv.Atoi(string(rest))
		}
		if err != nil {
			return 0, err
		}
	}
	if body.Reset(); length >= 0 {
		_, err = io.CopyN(body, in, int64(length))
	} else if _, err = body.ReadFrom(httputil.NewChunkedReader(in)); err == nil {
		_, err = in.Discard(len("\r\n"))
	}
	return status, err
}

func keyPath(t topic, key string) string { return "/v1/topics/" + t.name + "/keys/" + key }
