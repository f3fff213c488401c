// Package admin executes operators' requests: it changes settings, users, queues, brokers and replica
// assignments, deletes topics, and compares replicas.
//
// It has no state and no actor. A request checks what it can against this broker's catalog, and then
// goes through a [Host], which actors.Router implements. A program embeds the router and [Requests] in
// one type to get the gateway's exchange.Broker.
package admin
