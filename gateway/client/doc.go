// Package client is the Go client for Troupe's native protocol. A [Client] produces records,
// consumes them and administers the cluster. It is safe for concurrent use, and programs need to
// import no other Troupe package.
//
//	c, err := client.New(client.WithBroker("127.0.0.1:9642"))
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	err = c.ProduceSync(ctx, &client.Record{Topic: "orders", Value: []byte("hello")})
//
// The address of one broker is enough: the client discovers the others from it. Requests for a
// partition go to its leader. If the leader is not known yet, any broker forwards the request or
// returns the leader's address.
//
// # Producing
//
// [Client.Produce] is asynchronous and [Client.ProduceSync] waits for the result. Records are
// batched per partition. By default a batch is acknowledged once a majority of the replicas have
// stored it (Kafka's acks=all), and the producer is idempotent: each batch carries a producer ID
// and sequence numbers, so retries do not create duplicates. A batch that may have been appended is
// never resent under a different producer ID.
//
// The records of a partition are appended in the order of the Produce calls, and their callbacks
// run in the same order. All buffers and queues are bounded; see [WithBufferBytes].
//
// # Consuming
//
// [Client.Group] joins a consumer group, which assigns partitions and commits offsets. To read
// specific partitions without a group, call [Client.Consume] and then [Client.Poll] or
// [Client.Records]. The client prefetches records; see [WithFetchBytes]. It ignores responses from
// former leaders and from brokers with stale metadata.
//
// # Work queues
//
// [Client.Queue] opens a work queue (a Kafka share group), whose workers share even a single
// partition and acknowledge each record separately. [Queue.Work] runs a handler for each record, with
// retries and dead letters. [Queue.Acquire] and [Queue.Acknowledge] are the steps that it is built on.
//
// # Transactions
//
// [Client.Transact] writes records to any number of topics atomically. [Group.Transact] also commits
// the offsets of consumed records, which gives exactly-once processing from topic to topic. Consumers
// see only committed records, so the offsets that they see are not consecutive.
//
// # Compacted topics
//
// A topic with cleanup.policy=compact keeps the newest record of each key, so the offsets that
// consumers see are not consecutive. A record with a nil Value is a tombstone, which deletes its
// key. [Client.Table] keeps an up-to-date map of such a topic in memory, and [Client.Lookup] finds
// one key. Brokers compact by themselves; [Client.Compact] starts compaction at once.
//
// # Reading and appending by key
//
// A topic with the setting key.index has an index by key. [Client.ReadKey] returns the records of one key
// with its [Version], and [Client.ReadNewest] only the last one. [Client.AppendKey] appends to a key
// atomically, optionally only if it still has that version, and with an ID that makes a retry safe.
//
// # Errors
//
// An error returned by a broker is an [*Error] with a stable [Code]. Test for a code with
// [errors.Is], as in errors.Is(err, client.CodeTopicExists). The documentation of each method lists
// its specific codes by name, such as TOPIC_EXISTS.
//
// If a request was sent but its result is not known, for example when the delivery timeout expires,
// the error is [ErrOutcomeUnknown]: the request may or may not have taken effect. [Retriable]
// reports whether a failed call is safe to repeat.
//
// # TLS and authentication
//
// Enable TLS with [WithAuthority] or [WithTLS]. Authenticate with a password ([WithLogin]), an OIDC
// token ([WithToken]) or a client certificate for mTLS ([WithCertificate]). Permanent errors, such
// as an untrusted certificate, a wrong password or a missing permission, are returned immediately
// and are not retried.
package client

// Implementation notes: producing starts in produce.go and partition_producer.go, and consuming in
// consume.go and reader.go. Both use connection.go, brokers.go (broker selection) and leading.go
// (leader tracking). Each partition that is produced to has a goroutine, partitionProducer, that
// owns its in-flight batches. Produce only appends to the open batch, under a lock that is never
// held while waiting.
