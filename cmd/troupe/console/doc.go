// Package console shows a cluster to people in their browsers, and has them change it: brokers and what is wrong with them, moves, topics,
// records, groups, queues, and users with what they may do.
//
// It is a client of the broker that it runs in. Each page asks through a gateway.Session, so that what a page may see and do, and the words in
// which it is refused, are those of every other client. Pages are HTML made by html/template, whole without a script; the script only renews
// them. Nothing from the cluster is ever markup: no template.HTML, no query language, no interpreter.
//
// Start reading at console.go (the routes), then page.go (how a page is answered, and renewed), conversation.go (how it asks the broker) and
// search.go (how records are found without disturbing who writes them). form.go protects forms against other sites, proxy.go
// identifies clients behind a reverse proxy, and sampler.go fills the bounded history that charts show.
package console
