package console

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/health"
	"troupe/gateway/tools/hint"
	"troupe/gateway/tools/schemaclient"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// page handles one browser request. An error that it returns is shown to the user.
type page func(*visit) error

// visit is the state of one browser request.
type visit struct {
	*Console
	*conversation
	w         http.ResponseWriter
	r         *http.Request
	identity  *access.Identity
	broker    exchange.Broker
	registry  registryConn
	view      *protocol.DescribeClusterResponse // see clusterView
	short     map[id.Node]string
	gateway   string        // see brokerFlag
	problem   string        // error in the submitted form, shown on the form's page
	status    int           // 0: 200
	uncertain bool          // the form's request has failed, but may have taken effect
	lossGrew  bool          // see shownLoss.Grew
	once      string        // see pageData.Once
	slot      chan struct{} // Console.pages while the visit holds a slot in it, otherwise nil
}

// pageData is the template data that all pages share. Data is specific to the page.
type pageData struct {
	Title   string
	Section string // the active navigation entry
	Command string // the equivalent troupe command
	Live    bool   // the page refreshes itself
	Problem string
	Notice  string
	Cluster *clusterHead // nil if the user may not describe the cluster
	User    string       // the logged-in user; "" if anonymous
	Token   string       // for POST forms: see formToken
	Once    string       // for POST forms: see visit.submissionKey
	Data    any

	Known     bool // the user may see pages
	Describes bool // the user may also see the cluster's pages, including its users
	Quotas    bool // the user may list client quotas

	brokerFlag func() string
}

// Hint points the commands in a message at this broker.
func (s *pageData) Hint(message string) string {
	if s.brokerFlag == nil {
		return message
	}
	return hint.Message(message, s.brokerFlag())
}

// clusterHead is the cluster summary at the top of every page.
type clusterHead struct {
	Name     string
	Problems int
}

//go:embed pages
var sources embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"visible": visible, "line": func(limit int, text string) string { return oneLine(text, limit) }, "sentence": sentence, "size": func(n any) string { return sizeAny(n) }, "moment": moment, "shell": shell,
	"count": func(n any) string { return countAny(n) }, "plural": func(thing string, n any) string { return pluralAny(n, thing) },
	"share": share, "groupKind": groupKind, "add": func(a, b int) int { return a + b },
	"subjectPath": subjectPath,
}).ParseFS(sources, "pages/*.html"))

// serve returns a handler that renders a page or, for an event stream request, sends it whenever it
// changes.
func (c *Console) serve(p page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Add("Vary", "Accept")
		if r.Method == http.MethodGet && r.Header.Get("Accept") == events && !isSSO(r) {
			c.streamUpdates(w, r, p)
			return
		}
		c.servePage(w, r, p, rand.Text())
	})
}

// servePage authenticates a request and renders one page. Its forms carry the value once.
func (c *Console) servePage(w http.ResponseWriter, r *http.Request, p page, once string) {
	v := &visit{Console: c, w: w, r: r, broker: c.options.Broker(), once: once}
	switch {
	case !c.secure(r):
		v.fail(http.StatusForbidden, "TLS required", "The console requires TLS on a non-loopback address. "+
			"Open https://"+r.Host+", or use a tunnel to a broker that listens on 127.0.0.1. "+
			"If a reverse proxy terminates TLS, add its address to the setting http.trusted_proxies "+
			"and have it send X-Forwarded-Proto.")
		return
	case v.broker == nil:
		w.Header().Set("Refresh", "2")
		v.fail(http.StatusServiceUnavailable, "Broker is starting",
			"The broker is loading its data. This page reloads every two seconds.")
		return
	case r.URL.Path == "/login":
		if v.acceptForm() {
			_ = v.logIn()
		}
		return
	case isSSO(r):
		v.serveSSO()
		return
	case r.URL.Path == "/logout":
		if v.acceptForm() {
			_ = v.logOut()
		}
		return
	}
	v.identity = c.authenticate(v.broker, r)
	if v.identity == nil {
		v.requireLogin()
		return
	}
	if v.acceptForm() {
		v.runOnce(p)
	}
}

// run renders a page for an authenticated request.
func (v *visit) run(p page) {
	ctx := v.r.Context()
	if err := v.acquire(v.pages, "pages are loading"); err != nil {
		v.showError(err)
		return
	}
	v.slot = v.pages
	defer v.release()
	config := v.connConfig(exchange.Audited(v.broker, v.identity), v.identity)
	config.Client = v.peer(v.r).Host
	v.registry.config = config
	defer v.registry.close()
	conversation, err := openConversation(ctx, config)
	if err == nil {
		v.conversation = conversation
		defer conversation.close()
		err = p(v)
	}
	if err != nil && ctx.Err() == nil {
		v.showError(err)
	}
}

// acquire waits for a free slot. The error names the limit, with what as its subject.
func (v *visit) acquire(slots chan struct{}, what string) error {
	timeout := time.NewTimer(v.slotWait)
	defer timeout.Stop()
	select {
	case slots <- struct{}{}:
		return nil
	case <-v.r.Context().Done():
		return v.r.Context().Err()
	case <-timeout.C:
		return protocol.NewError(protocol.CodeThrottled, "too many %s on this broker (limit %d); try again in a moment",
			what, cap(slots))
	}
}

// release frees the visit's slot in Console.pages. It is called before the response is written, so
// that slow browsers and long searches do not block other pages.
func (v *visit) release() {
	if v.slot != nil {
		<-v.slot
		v.slot = nil
	}
}

// rejected reports whether the broker responded with an error. The conversation is still usable then.
func rejected(err error) bool {
	var brokerErr *protocol.Error
	return errors.As(err, &brokerErr)
}

// showError shows an error as a page of its own.
func (v *visit) showError(err error) {
	status, title := http.StatusBadGateway, "Request failed"
	if errors.Is(err, access.ErrNotAuthorized) {
		err = protocol.NewError(protocol.CodeNotAuthorized, "%v", err)
	}
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) {
		status, title = statusOf(brokerErr)
		v.uncertain = v.uncertain || brokerErr.Code == protocol.CodeOutcomeUnknown
		err = errors.New(brokerErr.Message + v.undeleteAdvice(brokerErr))
	}
	if registryErr, ok := errors.AsType[*schemaclient.Error](err); ok {
		status, title = registryStatus(registryErr)
	}
	v.fail(status, title, err.Error())
}

const mayHaveTakenEffect = "The request may have taken effect"

// statusOf returns the HTTP status and page title for a broker error.
func statusOf(e *protocol.Error) (status int, title string) {
	switch {
	case e.Code == protocol.CodeOffsetOutOfRange || e.Code == protocol.CodeUnknownTopic || e.Code == protocol.CodeUnknownGroup || e.Code == protocol.CodeUnknownBroker,
		e.Code == protocol.CodeUnknownQueue:
		return http.StatusNotFound, "Not found"
	case e.Code == protocol.CodeNotAuthorized:
		return http.StatusForbidden, "Not authorized"
	case e.Code == protocol.CodeOutcomeUnknown:
		return http.StatusServiceUnavailable, mayHaveTakenEffect
	case e.Retriable:
		return http.StatusServiceUnavailable, "Temporarily unavailable"
	}
	return http.StatusBadRequest, "Request rejected"
}

// fail shows a page that contains only an error message.
func (v *visit) fail(status int, title, text string) {
	v.status = status
	v.render("message", &pageData{Title: title, Data: text})
}

// show renders a page with the cluster summary at the top.
func (v *visit) show(name string, s *pageData) error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	s.Problem, s.Notice = hint.Message(v.problem, v.brokerFlag()), cmp.Or(s.Notice, notices[v.r.URL.Query().Get("done")])
	v.render(name, s)
	return nil
}

// notices are the confirmations shown after a form was submitted. A URL can only select one, so a
// crafted link cannot inject text.
var notices = map[string]string{
	"created": "Topic created.", "altered": "Setting updated.", "grown": "Partitions added.",
	"deleted": "Topic deleted.", "reset": "Offsets reset.", "group-deleted": "Group deleted.",
	"user-deleted": "The user was deleted, along with the user's allow ACLs. Deny ACLs are kept. Client certificates with " +
		"this name stay valid until you revoke them with troupe cert revoke --name.",
	"compacting": "Compaction requested. The table in the Compaction section shows the progress.",
	"ruled":      "ACL created.", "unruled": "ACL removed.",
	"undeleted": "Topic undeleted.", "purged": "Topic purged.",
	"queue-reset": "Queue reset.", "queue-deleted": "Queue deleted.", "quotas-changed": "Quotas updated.",
}

// clusterView describes the cluster, once per page. A user without that permission gets an empty
// description, and may still see topics.
func (v *visit) clusterView() (*protocol.DescribeClusterResponse, error) {
	if v.view == nil {
		view := new(protocol.DescribeClusterResponse)
		err := v.request(v.r.Context(), &protocol.DescribeClusterRequest{}, view)
		if err != nil && !errors.Is(err, protocol.CodeNotAuthorized) {
			return nil, err
		}
		nodes := make([]id.Node, len(view.Nodes))
		for i := range view.Nodes {
			nodes[i] = view.Nodes[i].Node
		}
		v.view, v.short = view, health.ShortNodes(nodes)
	}
	return v.view, nil
}

func (v *visit) render(name string, s *pageData) {
	if v.identity != nil {
		s.User, s.Known = v.identity.User(), true
		s.Describes = v.identity.MayCluster(v.broker.Catalog().Security, catalog.OperationDescribe)
		s.Quotas = v.identity.MayCluster(v.broker.Catalog().Security, catalog.OperationDescribeConfigs)
	}
	if v.view != nil && v.view.Self != 0 {
		s.Cluster = &clusterHead{Name: v.view.Cluster.String(), Problems: len(health.Assess(v.view).Problems)}
	}
	if s.Command != "" {
		s.Command = "troupe " + s.Command + v.brokerFlag()
	}
	s.Live = s.Live && v.r.Method != http.MethodPost // a form's address may have no page to renew it from
	s.Token, s.Once, s.brokerFlag = v.formToken(), v.once, v.brokerFlag
	var page bytes.Buffer
	err := templates.ExecuteTemplate(&page, name, s)
	v.release()
	if err != nil {
		v.options.Log.Error("cannot render console page", "page", name, "error", err)
		http.Error(v.w, "cannot render the page; see the broker log", http.StatusInternalServerError)
		return
	}
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if v.status != 0 {
		v.w.WriteHeader(v.status)
	}
	_, _ = v.w.Write(page.Bytes()) // the browser may be gone
}

// brokerFlag returns the --broker flag that points a command at this broker, or "" if its address
// is unknown. Even the default address needs it, because a login file can name another cluster.
func (v *visit) brokerFlag() string {
	if v.gateway == "" && v.identity != nil { // this broker's address needs no describe permission
		view := v.broker.Cluster()
		for _, n := range view.Nodes {
			if n.Node == view.Self {
				v.gateway = n.Gateway
			}
		}
	}
	if v.gateway == "" {
		return ""
	}
	return " --broker " + shell(v.gateway)
}

// redirect sends the browser to another page.
func (v *visit) redirect(path string) error {
	http.Redirect(v.w, v.r, path, http.StatusSeeOther)
	return nil
}

func (v *visit) notFound() error {
	v.fail(http.StatusNotFound, "Page not found", "Check the URL, or choose a page from the menu.")
	return nil
}

// events is the content type that a live page requests.
const events = "text/event-stream"

// aliveEvent tells a live page that nothing has changed. Its script would not see a comment.
const aliveEvent = "event: alive\ndata:\n\n"

// Timing of live pages.
const (
	minRefreshInterval = time.Second      // between refreshes
	refreshShare       = 20               // rendering takes at most 1/refreshShare of the time
	maxRefreshPause    = 10 * time.Second // a page that was slow because a broker is down must still be refreshed soon
	keepAlive          = 15 * time.Second // between keep-alive messages while nothing changes
	writeTimeout       = 10 * time.Second // for a browser to accept a write
)

// streamUpdates sends a page whenever it changes, until the browser disconnects or its session ends.
func (c *Console) streamUpdates(w http.ResponseWriter, r *http.Request, p page) {
	select {
	case c.streams <- struct{}{}:
		defer func() { <-c.streams }()
	default:
		http.Error(w, "live updates are off because too many console pages are open; reload the page to refresh it",
			http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", events)
	unbuffered(w)
	last, lastSent, once := "", time.Now(), rand.Text()
	for {
		began := time.Now()
		rendered := &recorder{header: http.Header{}}
		c.servePage(rendered, r, p, once)
		if rendered.status == http.StatusUnauthorized {
			if last == "" { // browsers stop reconnecting; a challenge would make them prompt for a password
				http.Error(w, "401: log in again", http.StatusUnauthorized)
			}
			return
		}
		text := aliveEvent
		if now := fingerprint(rendered.Bytes()); now != last {
			last, text = now, event(rendered.Bytes())
		}
		if text != aliveEvent || time.Since(lastSent) > keepAlive {
			if send(w, text) != nil {
				return
			}
			lastSent = time.Now()
		}
		if task.Sleep(r.Context(), max(minRefreshInterval, min(refreshShare*time.Since(began), maxRefreshPause))) != nil {
			return
		}
	}
}

// event writes a page as a server-sent event: https://html.spec.whatwg.org/multipage/server-sent-events.html
func event(page []byte) string {
	var b bytes.Buffer
	for line := range bytes.Lines(page) {
		b.WriteString("data: ")
		b.Write(bytes.TrimRight(line, "\r\n"))
		b.WriteByte('\n')
	}
	b.WriteByte('\n')
	return b.String()
}

// send writes and flushes text. It fails if the browser does not read it within writeTimeout.
func send(w http.ResponseWriter, text string) error {
	to := http.NewResponseController(w)
	_ = to.SetWriteDeadline(time.Now().Add(writeTimeout)) // a recorder in a test has none
	if _, err := w.Write([]byte(text)); err != nil {
		return err
	}
	return to.Flush()
}

// recorder is an http.ResponseWriter that buffers the body.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

// Header returns the response's headers.
func (r *recorder) Header() http.Header { return r.header }

// WriteHeader records the status.
func (r *recorder) WriteHeader(status int) { r.status = status }
