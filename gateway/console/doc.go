// Package console serves the web console, in which users inspect and change a cluster.
//
// It shows brokers and their problems, reassignments, topics, records, schemas, groups, queues,
// users and ACLs.
//
// The console is a client of the broker that it runs in. Each page sends its requests through a
// native.Session, so it gets the same permissions and errors as any other client. Pages are
// rendered by html/template and work without JavaScript; the script only refreshes them. Data from
// the cluster is never treated as markup or code: there is no template.HTML, and filters only
// compare.
//
// Start reading at console.go (the routes), then page.go (how a page is served and refreshed),
// conversation.go (requests to the broker) and search.go (how records are found without slowing
// producers). decoder.go converts records with their schemas, form.go protects forms against other
// sites, sso.go logs browsers in through an OpenID provider, proxy.go identifies clients behind a
// reverse proxy, and sampler.go fills the bounded history that charts show. It asks only the
// partitions that have changed (sampler_cache.go).
package console
