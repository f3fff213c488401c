package rest

import (
	"cmp"
	_ "embed" // for the OpenAPI document
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/partitions/catalog"
)

//go:embed openapi.json
var openAPI []byte

// route is one method and path.
type route struct {
	method, path string
	serve        func(*call) error
	// parameters lists the query's parameters. Others are refused, because an ignored condition or due
	// time would do harm. Confluent's routes, which have none, ignore the rest of the query.
	parameters []string
	public     bool // it needs no login
	patient    bool // a quota delays it, but never refuses it
	streams    bool // it can respond with events
	// conditional is set if it honors If-Match, If-None-Match and Idempotency-Key.
	conditional bool
	// quotas are those that the route uses besides request_percentage.
	quotas []catalog.QuotaKind
}

var writes, reads = []catalog.QuotaKind{catalog.ProducerByteRate}, []catalog.QuotaKind{catalog.ConsumerByteRate}

var routes = []route{
	{method: "GET", path: "/", serve: (*call).index, public: true},
	{method: "GET", path: "/openapi.json", serve: (*call).document, public: true},
	{method: "POST", path: "/v1/topics/{topic}/records", serve: (*call).produce, quotas: writes, parameters: []string{
		"format", "key", "header", "partition", "expect_end", "in", "at",
		"schema", "message", "key_schema", "key_message",
	}},
	{method: "GET", path: "/v1/topics/{topic}/records", serve: (*call).read, quotas: reads, streams: true,
		parameters: []string{"from", "partition", "limit", "wait", "lastEventId"}},
	{method: "GET", path: "/v1/topics/{topic}/keys/{key}", serve: (*call).getKey, quotas: reads, parameters: []string{"key_encoding"}},
	{method: "DELETE", path: "/v1/topics/{topic}/keys/{key}", serve: (*call).deleteKey, quotas: writes, conditional: true,
		parameters: []string{"key_encoding"}},
	{method: "GET", path: "/v1/topics/{topic}/keys/{key}/records", serve: (*call).keyHistory, quotas: reads,
		parameters: []string{"after", "before", "order", "limit", "key_encoding"}},
	{method: "POST", path: "/v1/topics/{topic}/keys/{key}/records", serve: (*call).appendKey, quotas: writes, conditional: true,
		parameters: []string{"format", "header", "in", "at", "schema", "message", "key_encoding"}},
	{method: "POST", path: "/v1/queues/{queue}/acquire", serve: (*call).acquire, quotas: reads,
		parameters: []string{"topic", "limit", "wait"}},
	{method: "POST", path: "/v1/queues/{queue}/acknowledge", serve: (*call).acknowledge, parameters: []string{},
		patient: true},
	{method: "POST", path: "/topics/{topic}", serve: (*call).produceV2, quotas: writes},
	{method: "POST", path: "/topics/{topic}/partitions/{partition}", serve: (*call).produceV2, quotas: writes},
	{method: "GET", path: "/brokers", serve: (*call).listBrokers},
	{method: "GET", path: "/topics", serve: (*call).listTopics},
	{method: "GET", path: "/topics/{topic}", serve: (*call).getTopic},
	{method: "GET", path: "/topics/{topic}/partitions", serve: (*call).listPartitions},
	{method: "GET", path: "/topics/{topic}/partitions/{partition}", serve: (*call).getPartition},
	{method: "GET", path: "/topics/{topic}/partitions/{partition}/offsets", serve: (*call).getOffsets},
}

// repeatable lists the parameters that may be given more than once.
var repeatable = []string{"header", "topic"}

// variables has the values of a route's variables.
type variables struct {
	name      string // the topic or queue
	partition string
	key       string
}

// match returns the values of the route's variables, if it has the path.
func (r *route) match(path string) (v variables, ok bool) {
	for pattern := r.path; pattern != "" || path != ""; {
		var want, got string
		want, pattern, _ = strings.Cut(pattern, "/")
		got, path, _ = strings.Cut(path, "/")
		if !strings.HasPrefix(want, "{") || got == "" {
			if got != want {
				return v, false
			}
			continue
		}
		switch got, _ = url.PathUnescape(got); want { // the server has validated the escapes
		case "{partition}":
			v.partition = got
		case "{key}":
			v.key = got
		default:
			v.name = got
		}
	}
	return v, true
}

// findRoute returns the request's route, and parses its path and query. Unlike http.ServeMux it never
// redirects, which many producers would take for success.
func (c *call) findRoute() (*route, error) {
	path := "/" + strings.TrimLeft(c.r.URL.EscapedPath(), "/")
	var allowed []string
	for i := range routes {
		r := &routes[i]
		values, ok := r.match(path)
		if !ok {
			continue
		}
		if allowed = append(allowed, r.method); r.method != c.r.Method && !(r.public && c.r.Method == http.MethodHead) {
			continue
		}
		c.variables = values
		if r.parameters == nil {
			if !r.public {
				c.contentType = v2Type
			}
			return r, c.checkConditionHeaders(r)
		}
		if r.streams && strings.Contains(c.r.Header.Get("Accept"), eventsType) {
			c.contentType = eventsType
		}
		return r, cmp.Or(c.parseQuery(r.parameters), c.checkConditionHeaders(r))
	}
	switch {
	case allowed != nil:
		c.w.Header().Set("Allow", strings.Join(allowed, ", "))
		return nil, failf(http.StatusMethodNotAllowed, "METHOD_NOT_ALLOWED", "use %s for this path",
			strings.Join(allowed, " or "))
	case strings.HasPrefix(path, "/consumers/"):
		return nil, failf(http.StatusNotFound, "NOT_FOUND", "Troupe has no consumer instances; share records among "+
			"workers with POST /v1/queues/QUEUE/acquire, or read all with GET /v1/topics/TOPIC/records")
	}
	return nil, failf(http.StatusNotFound, "NOT_FOUND", "no such path; GET /openapi.json lists the routes")
}

func (c *call) parseQuery(known []string) (err error) {
	if c.r.URL.RawQuery == "" {
		return nil
	}
	if c.query, err = url.ParseQuery(c.r.URL.RawQuery); err != nil {
		return invalidf("invalid query: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(c.query)) {
		switch {
		case len(known) == 0:
			return invalidf("unknown parameter %.64q: this route has none", name)
		case !slices.Contains(known, name):
			return invalidf("unknown parameter %.64q: this route has %s", name, strings.Join(known, ", "))
		case len(c.query[name]) > 1 && !slices.Contains(repeatable, name):
			return invalidf("the parameter %s is given more than once", name)
		}
	}
	return nil
}

// number returns an integer parameter, or otherwise if the query lacks it.
func (c *call) number(name string, otherwise, low, high int64) (int64, error) {
	if !c.query.Has(name) {
		return otherwise, nil
	}
	n, err := strconv.ParseInt(c.query.Get(name), 10, 64)
	if err != nil || n < low || n > high {
		return 0, invalidf("invalid value %.64q for %s: must be an integer from %d to %d", c.query.Get(name), name,
			low, high)
	}
	return n, nil
}

// limitAndWait returns the parameters of a long poll. The arguments are their defaults, and the largest limit.
func (c *call) limitAndWait(limit, maxLimit int64, wait time.Duration) (int, time.Duration, error) {
	limit, err := c.number("limit", limit, 1, maxLimit)
	if err != nil {
		return 0, 0, err
	}
	seconds, err := c.number("wait", int64(wait/time.Second), 0, int64(maxWait/time.Second))
	return int(limit), time.Duration(seconds) * time.Second, err
}

func (c *call) pathPartition() (int32, error) {
	n, err := strconv.ParseUint(c.partition, 10, 31)
	if err != nil {
		f := failf(http.StatusNotFound, "UNKNOWN_TOPIC_OR_PARTITION", "%.64q is not a partition number", c.partition)
		f.Code = codeUnknownPartition
		return 0, f
	}
	return int32(n), nil
}

func (c *call) index() error {
	return c.reply(http.StatusOK, map[string]string{"openapi": "/openapi.json"})
}

func (c *call) document() error { return c.send(http.StatusOK, openAPI) }
