package oidc

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"troupe/gateway/access"
)

const (
	// refreshInterval is the time between fetches while all is well.
	refreshInterval = 5 * time.Minute
	// retryInterval is the time after a failed fetch, and after one that a login has caused in vain.
	retryInterval = 10 * time.Second
	// problemAfter is how long fetches must fail before that is a problem, if there are keys.
	problemAfter = time.Minute
)

// Options configure a Provider.
type Options struct {
	RootCAs *x509.CertPool   // nil for the system's
	Log     *slog.Logger     // may be nil
	Now     func() time.Time // time.Now if nil
	Storage Storage          // for a start during an outage of the provider; may be nil
	Keys    KeyLocation
}

// Provider caches the endpoints and keys of the cluster's OpenID provider. It implements
// access.KeySource. The issuer is a cluster setting, so each call names it, and another issuer
// replaces the cache.
type Provider struct {
	client  *http.Client
	log     *slog.Logger
	now     func() time.Time
	storage Storage
	keysAt  KeyLocation
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	fetches sync.WaitGroup

	// storageMu orders the uses of storage. Fetches for two issuers can overlap.
	storageMu sync.Mutex

	mu        sync.Mutex
	cache     *cache
	succeeded uint64
	failed    uint64
}

// cache is what is known of one issuer. Provider.mu guards it.
type cache struct {
	issuer    string
	endpoints Endpoints
	keys      *access.KeySet // of the last successful fetch, which may precede the start, or nil

	running      chan struct{} // closed when the fetch in progress ends; nil if there is none
	next         time.Time     // when the next periodic fetch is due
	nextOnDemand time.Time     // when a login may cause a fetch again
	missing      string        // the key ID that the last such fetch was for, if the provider lacks it
	err          error         // of the last fetch
	failingSince time.Time     // valid if err is set
}

// NewProvider returns a provider that has fetched nothing yet.
func NewProvider(o Options) *Provider {
	p := &Provider{
		client: newClient(o.RootCAs), log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), now: o.Now, storage: o.Storage,
		keysAt: o.Keys, cache: new(cache),
	}
	if p.now == nil {
		p.now = time.Now
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Close ends a fetch in progress. Later ones fail at once.
func (p *Provider) Close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.fetches.Wait()
}

// Client returns the HTTP client for requests to the provider.
func (p *Provider) Client() *http.Client { return p.client }

// Refresh starts a fetch if one is due, and returns at once. Call it about once a second. issuer is
// empty if the cluster has none.
func (p *Provider) Refresh(issuer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.cacheOf(issuer); issuer != "" && c.running == nil && !p.now().Before(c.next) {
		p.start(c)
	}
}

// Keys implements access.KeySource. An unknown key ID causes a fetch, because the provider may have
// rotated its keys.
func (p *Provider) Keys(issuer, keyID string) (*access.KeySet, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.cacheOf(issuer)
	found := func() bool { return c.keys != nil && c.keys.Has(keyID) }
	if p.demand(c, found) && c.err == nil && !found() {
		c.missing = keyID
	}
	if found() || c.keys != nil && c.missing == keyID {
		return c.keys, nil
	}
	return nil, cmp.Or(c.err, errRateLimited)
}

var errRateLimited = fmt.Errorf("the key is unknown, and the provider's keys are fetched at most every %v", retryInterval)

// Endpoints returns an issuer's endpoints. It waits for a fetch only if none has succeeded yet.
func (p *Provider) Endpoints(issuer string) (Endpoints, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.cacheOf(issuer)
	if p.demand(c, func() bool { return c.keys != nil }); c.keys == nil {
		return Endpoints{}, cmp.Or(c.err, errors.New("the provider's configuration has not been fetched yet"))
	}
	return c.endpoints, nil
}

// demand waits for a fetch unless found returns true or the rate limit forbids one. It reports
// whether that fetch has started during the call. The caller holds the lock.
func (p *Provider) demand(c *cache, found func() bool) (fresh bool) {
	if found() {
		return false
	}
	if now := p.now(); c.running == nil && !now.Before(c.nextOnDemand) {
		c.nextOnDemand, c.missing, fresh = now.Add(retryInterval), "", true
		p.start(c)
	}
	if running := c.running; running != nil {
		p.mu.Unlock()
		<-running
		p.mu.Lock()
	}
	if fresh && found() { // only the provider can cause this, so it needs no limit
		c.nextOnDemand = time.Time{}
	}
	return fresh
}

// cacheOf returns the cache for an issuer. The caller holds the lock.
func (p *Provider) cacheOf(issuer string) *cache {
	if p.cache.issuer != issuer {
		p.cache = &cache{issuer: issuer}
	}
	return p.cache
}

// start begins a fetch. The caller holds the lock.
func (p *Provider) start(c *cache) {
	if p.ctx.Err() != nil {
		c.err = errors.New("the broker is stopping")
		return
	}
	c.running = make(chan struct{})
	first := c.keys == nil && c.err == nil
	p.fetches.Go(func() {
		d, err := fetch(p.ctx, p.client, c.issuer, p.keysAt)
		if err == nil {
			p.saveKeys(d)
		} else if first {
			d = p.loadKeys(c.issuer)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.record(c, d, err)
		close(c.running)
		c.running = nil
	})
}

// saveKeys stores the result of a fetch.
func (p *Provider) saveKeys(d *documents) {
	if p.storage == nil {
		return
	}
	p.storageMu.Lock()
	defer p.storageMu.Unlock()
	if err := save(p.storage, d, p.now()); err != nil {
		p.log.Warn("cannot save the OpenID provider's signing keys", "reason", err,
			"effect", "after a restart, tokens work only once the provider responds")
	}
}

// loadKeys returns the saved keys of an issuer, or nil.
func (p *Provider) loadKeys(issuer string) *documents {
	if p.storage == nil {
		return nil
	}
	p.storageMu.Lock()
	defer p.storageMu.Unlock()
	d, err := load(p.storage, issuer, p.now())
	if err != nil {
		p.log.Warn("cannot use the saved signing keys of the OpenID provider", "reason", err)
	}
	if d != nil && p.keysAt.URL != "" && d.discovery.Keys != p.keysAt.URL {
		return nil // they are from a location that is no longer trusted
	}
	return d
}

// record stores the result of a fetch, and logs if it differs from the last. If the fetch has failed, d
// is nil or has the saved keys. The caller holds the lock.
func (p *Provider) record(c *cache, d *documents, err error) {
	now, changed := p.now(), c.err != nil || c.keys == nil
	if d != nil {
		c.endpoints, c.keys = d.discovery.Endpoints, d.keys
	}
	if err == nil {
		if changed {
			p.log.Info("fetched the OpenID provider's signing keys", "issuer", c.issuer, "keys", d.keys.Len())
		}
		p.succeeded++
		c.err, c.next = nil, now.Add(refreshInterval)
		return
	}
	if c.err == nil {
		c.failingSince = now
	}
	if p.ctx.Err() == nil && (c.err == nil || now.Sub(c.failingSince)%refreshInterval < retryInterval) {
		p.log.Warn("cannot fetch the OpenID provider's signing keys", "issuer", c.issuer, "reason", err,
			"effect", c.effect())
	}
	p.failed++
	c.err, c.next = err, now.Add(retryInterval)
}

// effect describes what failing fetches mean for clients.
func (c *cache) effect() string {
	if c.keys == nil {
		return "no client can log in to this broker with a token"
	}
	return "tokens that are signed with known keys still work"
}

// problemPrefix starts the text of Problems. Brokers of earlier releases report the same words.
const problemPrefix = "cannot fetch the OpenID provider's signing keys"

// IsProblem reports whether a broker's problem comes from Provider.Problems.
func IsProblem(problem string) bool { return strings.HasPrefix(problem, problemPrefix) }

// Problems returns what `troupe cluster status` reports. It omits the cause, because /readyz shows
// problems to anyone.
func (p *Provider) Problems() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.cache
	if c.err == nil || c.keys != nil && p.now().Sub(c.failingSince) < problemAfter {
		return nil
	}
	return []string{problemPrefix + " (the broker's log has the cause); " + c.effect()}
}

// Stats returns the number of cached keys, and of the fetches that have succeeded and failed.
func (p *Provider) Stats() (keys int, succeeded, failed uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cache.keys != nil {
		keys = p.cache.keys.Len()
	}
	return keys, p.succeeded, p.failed
}
