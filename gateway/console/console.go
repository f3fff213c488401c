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
	"sync/atomic"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
)

// Options configure a Console.
type Options struct {
	// Broker returns the broker that the console runs in, or nil until it has loaded the catalog.
	Broker func() exchange.Broker
	// Hosts are the allowed host names, in addition to those that an attacker cannot register; see
	// guard.go.
	Hosts []string
	// Local means that only this machine can reach the console. Open means that neither TLS nor a
	// login is required. Otherwise, remote clients must use TLS.
	Local, Open bool
	// ClientsOnNetwork means that one of the broker's client listeners is not on loopback. Unless Open is
	// set, that listener requires a login, and so does the console.
	ClientsOnNetwork bool
	// Policy returns the login policy. It is called once, when the broker is available. If it is
	// nil, a login is required once the cluster has users.
	Policy func() *access.Policy
	// BeginLogin waits until a login from an address may start, which is immediately unless many
	// from there have failed. The caller reports the outcome to end. An error means that the login
	// got no turn. If BeginLogin is nil, logins are not throttled.
	BeginLogin func(ctx context.Context, address string) (end func(failed bool), err error)
	// SSO configures the login through an OpenID provider.
	SSO SSO
	// Written returns a count of the broker's log writes, for clients and for other brokers. Its rate
	// and the process's CPU time throttle searches. If it is nil, the broker is treated as idle.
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
	options     Options
	memory      atomic.Pointer[memory]
	limits      exchange.Limits
	pages       chan struct{} // one slot per page being rendered
	streams     chan struct{} // one per live page
	scans       chan struct{} // one per search
	pace        *pace         // shared by all searches
	logins      logins
	submissions submissions
	open        *access.Policy // evaluates the rules for requests without a login

	throughput history // records per second, by topic
	lag        history // by group and topic

	nextRecords nextRecordCache // see addTimeLag

	schemaWork       *pace // see withSchemaTurn
	registryTimeouts registryTimeouts

	crossOrigin  *http.CrossOriginProtection
	formKey      []byte        // signs form tokens and login attempts; new at each start
	slotWait     time.Duration // how long a request waits for a slot in pages, streams or scans
	exportLimits exportLimits
	sortTime     time.Duration // see defaultSortTime
}

// Limits on the concurrent work for all browsers together. Further requests get an error that says
// to retry.
const (
	maxPages         = 16
	maxStreams       = 64
	maxScans         = 4
	maxResponseBytes = 64<<20 + batch.MaxBytes // memory for the broker's responses, until ShareMemory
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
		InflightBytesInAll: maxResponseBytes, BatchBytes: o.Limits.BatchBytes, BatchHeaders: o.Limits.BatchHeaders,
		RecordHeaders: o.Limits.RecordHeaders, Topics: o.Limits.Topics, TopicPartitions: o.Limits.TopicPartitions,
		Partitions: o.Limits.Partitions,
	}.WithDefaults()
	c := &Console{
		options: o, limits: limits,
		pages: make(chan struct{}, maxPages), streams: make(chan struct{}, maxStreams), scans: make(chan struct{}, maxScans), pace: newPace(o.Written),
		logins: logins{all: map[string]*login{}}, open: &access.Policy{Open: true},
		submissions: submissions{byKey: map[submissionKey]*submission{}},
		crossOrigin: http.NewCrossOriginProtection(), formKey: []byte(rand.Text()), slotWait: 5 * time.Second,
		sortTime: defaultSortTime, exportLimits: defaultExportLimits,
		schemaWork: newPace(nil), registryTimeouts: defaultRegistryTimeouts,
	}
	c.ShareMemory(exchange.NewBudget(maxResponseBytes))
	return c
}

// Private protects an endpoint that describes the cluster to programs. It requires a login once clients
// need one. next also gets the client's identity.
func (c *Console) Private(next func(http.ResponseWriter, *access.Identity)) http.Handler {
	return Guard(c.options.Hosts, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b := c.options.Broker()
		if b == nil {
			http.Error(w, "503: "+noCatalog, http.StatusServiceUnavailable)
			return
		}
		if c.public(b.Catalog().Security, r) {
			next(w, c.open.Begin(c.peer(r)))
			return
		}
		if !c.secure(r) {
			http.Error(w, "403: TLS is required: use https://"+r.Host, http.StatusForbidden)
			return
		}
		switch identity := c.authenticate(b, r); {
		case identity == nil:
			if !rejectBearer(w, b.Catalog().Security, r) {
				challenge(w)
			}
		case !identity.MayCluster(b.Catalog().Security, catalog.OperationDescribe):
			http.Error(w, "403: user "+strconv.Quote(cmp.Or(identity.User(), catalog.Anonymous))+
				" is not authorized to describe the cluster", http.StatusForbidden)
		default:
			next(w, identity)
		}
	}))
}

// noCatalog is why no client is admitted while the broker starts.
const noCatalog = "cannot check logins until the broker has loaded the catalog"

// Describer returns the identity with which Private would admit a request, or nil. It is for endpoints that
// tell other clients less.
func (c *Console) Describer(r *http.Request) *access.Identity {
	b := c.options.Broker()
	if b == nil {
		return nil
	}
	if c.public(b.Catalog().Security, r) {
		return c.open.Begin(c.peer(r))
	}
	if !c.secure(r) {
		return nil
	}
	identity := c.authenticate(b, r)
	if identity == nil || !identity.MayCluster(b.Catalog().Security, catalog.OperationDescribe) {
		return nil
	}
	return identity
}

// clientsLogIn reports whether any of the broker's client listeners requires a login.
func (c *Console) clientsLogIn(s *catalog.Security) bool {
	return !c.options.Open && (c.options.ClientsOnNetwork || s.RequiresLogin())
}

// public reports whether a request may describe the cluster without a login: none is required, and
// no rule denies it.
func (c *Console) public(s *catalog.Security, r *http.Request) bool {
	return !c.clientsLogIn(s) && c.open.Begin(c.peer(r)).MayCluster(s, catalog.OperationDescribe)
}

// Wanted reports whether a request comes from a browser. Other clients get a plain-text index
// instead of the home page.
func Wanted(r *http.Request) bool {
	accept := r.Header.Get("Accept")
	return accept == events || strings.Contains(accept, "text/html")
}

//go:embed assets
var assets embed.FS

// routes maps URL patterns to pages.
var routes = map[string]page{
	"GET /{$}":                          (*visit).cluster,
	"GET /brokers/{broker}":             (*visit).describeBroker,
	"GET /topics/{topic}/produce":       (*visit).produce,
	produceRoute:                        (*visit).produceRecord,
	"GET /moves":                        (*visit).moves,
	"GET /deleted-topics":               (*visit).deletedTopics,
	"POST /deleted-topics":              (*visit).changeDeletedTopic,
	"GET /topics":                       (*visit).topics,
	"POST /topics":                      (*visit).createTopic,
	"GET /topics/{topic}":               (*visit).topic,
	"POST /topics/{topic}/settings":     (*visit).alterTopic,
	"POST /topics/{topic}/partitions":   (*visit).addPartitions,
	"POST /topics/{topic}/compact":      (*visit).compactTopic,
	"POST /topics/{topic}/delete":       (*visit).deleteTopic,
	"GET /topics/{topic}/records/{at}":  (*visit).record,
	"POST /topics/{topic}/records/{at}": (*visit).produceAgain,
	"GET /schemas":                      (*visit).subjects,
	"GET /subject":                      (*visit).subject,
	"GET /subject/diff":                 (*visit).subjectDiff,
	"GET /transactions":                 (*visit).transactions,
	"GET /queues":                       (*visit).queues,
	"GET /queue":                        (*visit).queue,
	"POST /queue/reset":                 (*visit).resetQueue,
	"POST /queue/redrive":               (*visit).redriveQueue,
	"POST /queue/letters":               (*visit).redriveLetters,
	"POST /queue/delete":                (*visit).deleteQueue,
	"GET /groups":                       (*visit).groups,
	"GET /group":                        (*visit).group,
	"POST /group/reset":                 (*visit).resetGroup,
	"POST /group/delete":                (*visit).deleteGroup,
	"GET /topics/{topic}/records":       (*visit).records,
	"GET /topics/{topic}/download/{at}": (*visit).download,
	"GET /topics/{topic}/export":        (*visit).export,
	"GET /users":                        (*visit).users,
	"POST /users":                       (*visit).createUser,
	"POST /users/delete":                (*visit).deleteUser,
	"POST /users/rules":                 (*visit).putRule,
	"POST /users/rules/remove":          (*visit).removeRule,
	"GET /quotas":                       (*visit).quotas,
	"POST /quotas":                      (*visit).alterQuotas,
	"/login":                            (*visit).notFound, // see servePage
	"POST /logout":                      (*visit).notFound,
	"/":                                 (*visit).notFound,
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

// asset serves an embedded file. Browsers must revalidate it, because it may change when the broker
// restarts.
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
