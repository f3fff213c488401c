package charttest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const topic = "orders"

// externalClient returns a Kafka client that uses the external listener, with TLS and a client
// certificate.
func (r *release) externalClient(options ...kgo.Opt) *kgo.Client {
	r.t.Helper()
	client, err := kgo.NewClient(append(options, r.externalOptions()...)...)
	check(r.t, err)
	r.t.Cleanup(client.Close)
	return client
}

func (r *release) externalOptions() []kgo.Opt {
	r.t.Helper()
	pem, err := r.exec(r.brokers()[1], "cert", "client", "shop")
	check(r.t, err)
	certificate, err := tls.X509KeyPair([]byte(pem), []byte(pem))
	check(r.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(r.authorities))
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, _ := net.SplitHostPort(address)
		ip, err := r.route(host, port)
		if err != nil {
			return nil, err
		}
		dialer := tls.Dialer{Config: &tls.Config{ServerName: host, RootCAs: roots, Certificates: []tls.Certificate{certificate}}}
		return dialer.DialContext(ctx, network, net.JoinHostPort(ip, port))
	}
	return []kgo.Opt{kgo.SeedBrokers("bootstrap.kafka.test:9094"), kgo.Dialer(dial), kgo.MetadataMinAge(pollInterval)}
}

// route simulates DNS and load balancers. It returns a pod behind the Service that is annotated
// with the host name.
func (r *release) route(host, port string) (ip string, err error) {
	pods, podsErr := r.list(core + "pods")
	services, servicesErr := r.list(core + "services")
	for _, s := range services {
		if s.Metadata.Annotations["hostname"] == host && strconv.Itoa(s.Spec.Ports[0].Port) == port {
			ip = endpoint(s, pods)
		}
	}
	if ip == "" {
		err = &net.OpError{Op: "dial", Net: "tcp", Err: fmt.Errorf("no Service routes %s:%s to a pod", host, port)}
	}
	return ip, errors.Join(podsErr, servicesErr, err)
}

// produce creates the topic, and writes numbered records until stop is called, which returns their
// number. Every record must be acknowledged, and the first 100 are when produce returns.
func (r *release) produce() (stop func() int) {
	r.t.Helper()
	r.troupe("topic", "create", topic, "--partitions=6")
	r.troupe("acl", "allow", "shop", "all", "topic:"+topic)
	client := r.externalClient(kgo.DefaultProduceTopic(topic), kgo.RecordDeliveryTimeout(waitLimit))
	n := 0
	next := func() error {
		number := []byte(strconv.Itoa(n))
		n++
		return client.ProduceSync(r.t.Context(), &kgo.Record{Key: number, Value: number}).FirstErr()
	}
	for n < 100 {
		check(r.t, next())
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	var producing sync.WaitGroup
	producing.Go(func() {
		ticker := time.NewTicker(20 * time.Millisecond)
		defer ticker.Stop()
		for ; ctx.Err() == nil; <-ticker.C {
			if err := next(); err != nil {
				r.report(fmt.Errorf("produce: %w", err))
				return
			}
		}
	})
	r.t.Cleanup(func() {
		client.Close() // a canceled context does not end an idempotent write
		producing.Wait()
	})
	return func() int {
		cancel()
		producing.Wait()
		return n
	}
}

// checkRecords checks that the topic has each of n records once.
func (r *release) checkRecords(n int) {
	r.t.Helper()
	client := r.externalClient(kgo.ConsumeTopics(topic))
	defer client.Close()
	ctx, cancel := context.WithTimeout(r.t.Context(), waitLimit)
	defer cancel()
	for seen := map[string]bool{}; len(seen) < n; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			r.t.Fatalf("read %d of %d records", len(seen), n)
		}
		for _, record := range fetches.Records() {
			if seen[string(record.Value)] {
				r.t.Fatalf("read record %s twice", record.Value)
			}
			seen[string(record.Value)] = true
		}
	}
	r.t.Logf("read all %d records", n)
}
