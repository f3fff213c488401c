package console

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"time"

	"troupe/cmd/troupe/health"
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// page answers one request of a browser. An error that it returns is shown to whoever asked.
type page func(*visit) error

// visit is one request of a browser, and what the answer is made with.
type visit struct {
	*Console
	*conversation
	w        http.ResponseWriter
	r        *http.Request
	identity *access.Identity
	broker   exchange.Broker
	view     *protocol.DescribeClusterResponse // see seen
	short    map[id.Node]string
	gateway  string        // see at
	problem  string        // error in the submitted form, shown on the form's page
	status   int           // 0: 200
	slot     chan struct{} // Console.pages while the visit holds a place in it, otherwise nil
}

// shown is what every page has, and Data its own.
type shown struct {
	Title   string
	Section string // of the navigation
	Command string // the troupe command that does the same
	Live    bool   // the page is worth renewing
	Problem string
	Notice  string
	Cluster *clusterHead // nil: the visitor may not see it
	User    string       // who has logged in; "": nobody needs to
	Token   string       // for POST forms: see formToken
	Data    any

	Known     bool // the visitor may see pages
	Describes bool // and those about the cluster, its users among them
}

// clusterHead is how the cluster is, in the words that fit on each page.
type clusterHead struct {
	Name     string
	Problems int
}

//go:embed pages
var sources embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"visible": visible, "line": func(most int, text string) string { return oneLine(text, most) }, "sentence": sentence, "size": func(n any) string { return sizeAny(n) }, "moment": moment, "shell": shell,
	"count": func(n any) string { return countAny(n) }, "plural": func(thing string, n any) string { return pluralAny(n, thing) },
	"share": share, "groupKind": groupKind, "add": func(a, b int) int { return a + b },
}).ParseFS(sources, "pages/*.html"))

// serve answers with a page or, to who asks for events, with the page each time it has changed.
func (c *Console) serve(p page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Add("Vary", "Accept")
		if r.Method == http.MethodGet && r.Header.Get("Accept") == events {
			c.renew(w, r, p)
			return
		}
		c.answer(r.Context(), w, r, p)
	})
}

// answer makes one page.
func (c *Console) answer(ctx context.Context, w http.ResponseWriter, r *http.Request, p page) {
	v := &visit{Console: c, w: w, r: r, broker: c.options.Broker()}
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
	case r.URL.Path == "/logout":
		if v.acceptForm() {
			_ = v.logOut()
		}
		return
	}
	if v.identity = c.who(v.broker, r); v.identity == nil {
		v.askLogin()
		return
	}
	if !v.acceptForm() {
		return
	}
	if err := v.acquire(c.pages, "pages are loading"); err != nil {
		v.refuse(err)
		return
	}
	v.slot = c.pages
	defer v.release()
	conversation, err := converse(ctx, exchange.ConnConfig{Broker: exchange.Audited(v.broker, v.identity), Limits: c.limits, Shared: c.shared, Client: c.peer(r).Host, Identity: v.identity})
	if err == nil {
		v.conversation = conversation
		defer conversation.close()
		err = p(v)
	}
	if err != nil && ctx.Err() == nil {
		v.refuse(err)
	}
}

// acquire waits for a place in slots. The error names the limit, with what as its subject.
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

// release gives up the visit's place in Console.pages. It is called before the response is written,
// so that slow browsers and long searches do not block other pages.
func (v *visit) release() {
	if v.slot != nil {
		<-v.slot
		v.slot = nil
	}
}

// rejected reports whether the broker responded with an error. The conversation is still usable then.
func rejected(err error) bool {
	var refusal *protocol.Error
	return errors.As(err, &refusal)
}

// refuse shows an error as a page of its own.
func (v *visit) refuse(err error) {
	status, title := http.StatusBadGateway, "Request failed"
	if errors.Is(err, access.ErrNotAuthorized) {
		err = protocol.NewError(protocol.CodeNotAuthorized, "%v", err)
	}
	var refusal *protocol.Error
	if errors.As(err, &refusal) {
		status, title = statusOf(refusal)
		err = errors.New(refusal.Message)
	}
	v.fail(status, title, err.Error())
}

// statusOf says in HTTP's words how a request was refused.
func statusOf(e *protocol.Error) (status int, title string) {
	switch {
	case e.Code == protocol.CodeOffsetOutOfRange || e.Code == protocol.CodeUnknownTopic || e.Code == protocol.CodeUnknownGroup || e.Code == protocol.CodeUnknownBroker,
		e.Code == protocol.CodeUnknownQueue:
		return http.StatusNotFound, "Not found"
	case e.Code == protocol.CodeNotAuthorized:
		return http.StatusForbidden, "Not authorized"
	case e.Retriable || e.Code == protocol.CodeOutcomeUnknown:
		return http.StatusServiceUnavailable, "Temporarily unavailable"
	}
	return http.StatusBadRequest, "Request rejected"
}

// fail shows a page that only says what is wrong.
func (v *visit) fail(status int, title, text string) {
	v.status = status
	v.render("message", &shown{Title: title, Data: text})
}

// show makes a page, with how the cluster is on top.
func (v *visit) show(name string, s *shown) error {
	if _, err := v.seen(); err != nil {
		return err
	}
	s.Problem, s.Notice = v.problem, notices[v.r.URL.Query().Get("done")]
	v.render(name, s)
	return nil
}

// notices tell what was done by the form that led to a page, in words of ours: an address that somebody was sent can only choose among them.
var notices = map[string]string{
	"created": "Topic created.", "altered": "Setting updated.", "grown": "Partitions added.",
	"deleted": "Topic deleted.", "reset": "Offsets reset.", "group-deleted": "Group deleted.",
	"user-deleted": "The user was deleted, along with the user's allow ACLs. Deny ACLs are kept. Client certificates with " +
		"this name stay valid until you revoke them with troupe cert revoke --name.",
	"compacting": "Compaction requested. The table in the Compaction section shows the progress.",
	"ruled":      "ACL created.", "unruled": "ACL removed.",
	"queue-reset": "Queue reset.", "queue-deleted": "Queue deleted.",
}

// seen describes the cluster, once a page. Those who may not see it get an empty description: they may still see topics.
func (v *visit) seen() (*protocol.DescribeClusterResponse, error) {
	if v.view == nil {
		view := new(protocol.DescribeClusterResponse)
		err := v.ask(v.r.Context(), &protocol.DescribeClusterRequest{}, view)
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

func (v *visit) render(name string, s *shown) {
	if v.identity != nil {
		s.User, s.Known = v.identity.User(), true
		s.Describes = v.identity.MayCluster(v.broker.Catalog().Security, catalog.OperationDescribe)
	}
	if v.view != nil && v.view.Self != 0 {
		s.Cluster = &clusterHead{Name: v.view.Cluster.String(), Problems: len(health.Assess(v.view).Problems)}
	}
	if s.Command != "" {
		s.Command = "troupe " + s.Command + v.at()
	}
	s.Token = v.formToken()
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

// usualGateway is where commands look for a broker that are not told where.
const usualGateway = "127.0.0.1:9642"

// at is the flag that leads a command to this broker; "" where it needs none.
func (v *visit) at() string {
	if v.gateway == "" && v.identity != nil { // who may not describe the cluster may know the broker that answers
		v.gateway = usualGateway
		view := v.broker.Cluster()
		for _, n := range view.Nodes {
			if n.Node == view.Self {
				v.gateway = cmp.Or(n.Gateway, usualGateway)
			}
		}
	}
	if v.gateway == "" || v.gateway == usualGateway {
		return ""
	}
	return " --broker " + shell(v.gateway)
}

// leave sends the browser on to a page that shows what was done.
func (v *visit) leave(path string) error {
	http.Redirect(v.w, v.r, path, http.StatusSeeOther)
	return nil
}

func (v *visit) nowhere() error {
	v.fail(http.StatusNotFound, "Page not found", "Check the URL, or choose a page from the menu.")
	return nil
}

// events is the kind of answer that a page asks for that renews itself.
const events = "text/event-stream"

// Times of pages that renew themselves.
const (
	renewEvery    = time.Second      // at most
	renewShare    = 20               // making a page takes at most one part in so many of the time
	maxRenewPause = 10 * time.Second // a page that was slow because a broker is down must still be renewed soon
	keepAlive     = 15 * time.Second // between two signs of life, while nothing changes
	writeTime     = 10 * time.Second // for a browser to take what is written
)

// renew sends a page again whenever it has changed, until the browser goes.
func (c *Console) renew(w http.ResponseWriter, r *http.Request, p page) {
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
	last, told := "", time.Now()
	for {
		began := time.Now()
		made := &recorder{header: http.Header{}}
		c.answer(r.Context(), made, r, p)
		text := ": nothing new\n\n"
		if now := fingerprint(made.Bytes()); now != last {
			last, text = now, event(made.Bytes())
		}
		if text[0] != ':' || time.Since(told) > keepAlive {
			if send(w, text) != nil {
				return
			}
			told = time.Now()
		}
		rest := time.NewTimer(max(renewEvery, min(renewShare*time.Since(began), maxRenewPause)))
		select {
		case <-rest.C:
		case <-r.Context().Done():
			rest.Stop()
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

// send writes to a browser at once. One that takes nothing is given up.
func send(w http.ResponseWriter, text string) error {
	to := http.NewResponseController(w)
	_ = to.SetWriteDeadline(time.Now().Add(writeTime)) // a recorder in a test has none
	if _, err := w.Write([]byte(text)); err != nil {
		return err
	}
	return to.Flush()
}

// recorder keeps an answer instead of sending it.
type recorder struct {
	bytes.Buffer
	header http.Header
}

// Header returns the answer's headers, which nobody reads.
func (r *recorder) Header() http.Header { return r.header }

// WriteHeader forgets the status: what the page says is enough.
func (r *recorder) WriteHeader(int) {}
