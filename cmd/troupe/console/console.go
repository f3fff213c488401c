package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"embed"
	"log/slog"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
)

// Options are what a console is joined to.
type Options struct {
	// Broker returns the broker that the console runs in; nil while it opens its data.
	Broker func() exchange.Broker
	// Hosts are names by which browsers may ask for the console, beside those that no stranger can own: see guard.go.
	Hosts []string
	// Local tells that only this machine can reach the console, and Open that nobody is asked for anything. From elsewhere it is otherwise for
	// those who come over TLS.
	Local, Open bool
	// Policy is what users are asked for. It is called once, when there is a broker; nil: a login once the cluster has users.
	Policy func() *access.Policy
	// BeginLogin waits until a login from an address may begin, which is at once unless many of them fail there. end is told whether it has failed, too.
	// An error: there was no turn for it. nil: no login waits.
	BeginLogin func(ctx context.Context, address string) (end func(failed bool), err error)
	// Written counts what the broker has written to its logs, for clients and for other brokers. While that grows, searches are held back. nil: they
	// never are more than they always are.
	Written func() uint64
	// TrustedProxies are the reverse proxies whose X-Forwarded-For and X-Forwarded-Proto headers are used.
	TrustedProxies []netip.Prefix
	// Limits are the broker's configured limits. Those on batches and topics apply to the console too.
	Limits exchange.Limits
	// Settings are this broker's static settings, without secrets.
	Settings []Setting
	Log      *slog.Logger
}

// Console serves the pages.
type Console struct {
	options Options
	shared  *exchange.Shared
	limits  exchange.Limits
	pages   chan struct{} // one place for each page that is being made
	streams chan struct{} // one for each page that is renewed
	scans   chan struct{} // one for each search
	pace    *pace         // of all searches
	logins  logins
	open    *access.Policy // evaluates the rules for requests without a login

	throughput history // records per second, by topic
	lag        history // by group and topic

	crossOrigin *http.CrossOriginProtection
	formKey     []byte        // signs form tokens; new at each start
	slotWait    time.Duration // how long a request waits for a place in pages, streams or scans
}

// Bounds of what all browsers together can make the broker do at a time. What is more is asked to come back.
const (
	mostPages   = 16
	mostStreams = 64
	mostScans   = 4
	mostBytes   = 64<<20 + batch.MaxBytes // of answers that are being read
)

// New returns a console.
func New(o Options) *Console {
	if o.Policy == nil {
		o.Policy = func() *access.Policy { return &access.Policy{Open: o.Open, Loopback: o.Local} }
	}
	o.Policy = sync.OnceValue(o.Policy)
	if o.BeginLogin == nil {
		o.BeginLogin = func(context.Context, string) (func(bool), error) { return func(bool) {}, nil }
	}
	limits := exchange.Limits{
		InflightBytesInAll: mostBytes, BatchBytes: o.Limits.BatchBytes, BatchHeaders: o.Limits.BatchHeaders,
		RecordHeaders: o.Limits.RecordHeaders, Topics: o.Limits.Topics, TopicPartitions: o.Limits.TopicPartitions,
		Partitions: o.Limits.Partitions,
	}.WithDefaults()
	return &Console{
		options: o, limits: limits, shared: exchange.NewShared(limits, 2),
		pages: make(chan struct{}, mostPages), streams: make(chan struct{}, mostStreams), scans: make(chan struct{}, mostScans), pace: newPace(o.Written),
		logins: logins{all: map[string]*login{}}, open: &access.Policy{Open: true},
		crossOrigin: http.NewCrossOriginProtection(), formKey: []byte(rand.Text()), slotWait: 5 * time.Second,
	}
}

// Private serves what programs ask about the cluster. Once there are users, it asks for a login, too.
func (c *Console) Private(next http.Handler) http.Handler {
	return Guard(c.options.Hosts, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b := c.options.Broker()
		if b == nil || c.public(b.Catalog().Security, r) {
			next.ServeHTTP(w, r)
			return
		}
		if !c.secure(r) {
			http.Error(w, "403: TLS is required: use https://"+r.Host, http.StatusForbidden)
			return
		}
		switch identity := c.who(b, r); {
		case identity == nil:
			challenge(w)
		case !identity.MayCluster(b.Catalog().Security, catalog.OperationDescribe):
			http.Error(w, "403: user "+strconv.Quote(cmp.Or(identity.User(), catalog.Anonymous))+
				" is not authorized to describe the cluster", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	}))
}

// public reports whether a request may describe the cluster without a login: none is required, and
// no rule denies it.
func (c *Console) public(s *catalog.Security, r *http.Request) bool {
	return (c.options.Open || !s.RequiresLogin()) && c.open.Begin(c.peer(r)).MayCluster(s, catalog.OperationDescribe)
}

// Wanted tells whether whoever asks for the first page is a browser: programs are told in plain text what there is.
func Wanted(r *http.Request) bool {
	accept := r.Header.Get("Accept")
	return accept == events || strings.Contains(accept, "text/html")
}

//go:embed assets
var assets embed.FS

// routes are the pages, by what asks for them.
var routes = map[string]page{
	"GET /{$}":                          (*visit).cluster,
	"GET /brokers/{broker}":             (*visit).describeBroker,
	"GET /topics/{topic}/produce":       (*visit).produce,
	produceRoute:                        (*visit).produceRecord,
	"GET /moves":                        (*visit).moves,
	"GET /topics":                       (*visit).topics,
	"POST /topics":                      (*visit).createTopic,
	"GET /topics/{topic}":               (*visit).topic,
	"POST /topics/{topic}/settings":     (*visit).alterTopic,
	"POST /topics/{topic}/partitions":   (*visit).addPartitions,
	"POST /topics/{topic}/compact":      (*visit).compactTopic,
	"POST /topics/{topic}/delete":       (*visit).deleteTopic,
	"GET /topics/{topic}/records/{at}":  (*visit).record,
	"GET /transactions":                 (*visit).transactions,
	"GET /queues":                       (*visit).queues,
	"GET /queue":                        (*visit).queue,
	"POST /queue/reset":                 (*visit).resetQueue,
	"POST /queue/redrive":               (*visit).redriveQueue,
	"POST /queue/delete":                (*visit).deleteQueue,
	"GET /groups":                       (*visit).groups,
	"GET /group":                        (*visit).group,
	"POST /group/reset":                 (*visit).resetGroup,
	"POST /group/delete":                (*visit).deleteGroup,
	"GET /topics/{topic}/records":       (*visit).records,
	"GET /topics/{topic}/download/{at}": (*visit).download,
	"GET /users":                        (*visit).users,
	"POST /users":                       (*visit).createUser,
	"POST /users/delete":                (*visit).deleteUser,
	"POST /users/rules":                 (*visit).putRule,
	"POST /users/rules/remove":          (*visit).removeRule,
	"/login":                            (*visit).nowhere, // see answer
	"POST /logout":                      (*visit).nowhere,
	"/":                                 (*visit).nowhere,
}

// Handler returns the routes of the console.
func (c *Console) Handler() http.Handler {
	served := http.NewServeMux()
	for pattern, p := range routes {
		served.Handle(pattern, c.serve(p))
	}
	for _, name := range []string{"console.css", "console.js", "icon.svg"} {
		served.HandleFunc("GET /"+name, asset(name))
	}
	return c.guard(served)
}

// asset serves a file that is part of the program. It may have changed with the next start, so that browsers ask again.
func asset(name string) http.HandlerFunc {
	content, err := assets.ReadFile("assets/" + name)
	if err != nil {
		panic(err) // it is embedded
	}
	kind := map[string]string{"css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8", "svg": "image/svg+xml"}[name[strings.LastIndexByte(name, '.')+1:]]
	tag := `"` + fingerprint(content) + `"`
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", kind)
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("Etag", tag)
		if r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		_, _ = w.Write(content)
	}
}
