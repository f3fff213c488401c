package charttest

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/released"
	"troupe/simulation/testenv"
)

// releasedChart returns the directory of the last release's chart.
func releasedChart(t *testing.T) string {
	t.Helper()
	source := t.TempDir()
	err := released.Last.Extract(t.Context(), source)
	if errors.Is(err, released.ErrAbsent) {
		testenv.Missing(t, "%v", err)
	}
	check(t, err)
	return filepath.Join(source, "cmd/packages/helm") // where that release has it
}

// installLastRelease installs three brokers with that release's chart and image.
func installLastRelease(t *testing.T, flags ...string) *release {
	t.Helper()
	r, old := prepare(t, "cluster-secret", sevenNodes...), releasedChart(t)
	_, err := released.Last.Program(t.Context()) // builds it before a pod waits for it
	check(t, err)
	_, err = helm(t, r.kubeconfig, append([]string{"install", "troupe", old, required, values("cluster"), shortDelay,
		"--set=image.tag=" + releasedTag}, flags...)...)
	check(t, err)
	return r
}

// helm runs a command on the release.
func (r *release) helm(command string, args ...string) error {
	_, err := helm(r.t, r.kubeconfig, append([]string{command, "troupe"}, args...)...)
	return err
}

// stop upgrades with stopped=true and further flags, and waits until the pods are gone.
func (r *release) stop(flags ...string) {
	r.t.Helper()
	pods := r.brokers()
	check(r.t, r.helm("upgrade", slices.Concat([]string{chart}, flags, []string{"--set=stopped=true"})...))
	r.awaitGone(pods)
	if left := r.brokers(); len(left) > 0 {
		r.t.Fatalf("%d pods have started", len(left))
	}
}

// checkRunning waits for a healthy cluster, and checks its ID and whether it runs the last release.
func (r *release) checkRunning(cluster string, old bool) {
	r.t.Helper()
	if now := r.awaitHealthy(3); now.Cluster != cluster {
		r.t.Errorf("cluster %s became %s", cluster, now.Cluster)
	}
	for _, pod := range r.brokers() {
		if image := pod.Spec.Containers[0].Image; strings.HasSuffix(image, releasedTag) != old {
			r.t.Errorf("%s runs %s", pod.Metadata.Name, image)
		}
	}
}

// roll runs an upgrade that must restart one broker at a time.
func (r *release) roll(flags ...string) {
	r.t.Helper()
	pods := r.brokers()
	r.maxUnready.Store(0)
	check(r.t, r.helm("upgrade", append([]string{chart}, flags...)...))
	r.awaitGone(pods)
	if r.awaitHealthy(3); r.maxUnready.Load() != 1 {
		r.t.Errorf("%d brokers were unready at once", r.maxUnready.Load())
	}
}

const mustStop = "all brokers must stop first"

// TestUpgradeFromLastRelease follows UPGRADING.md under load, with a values file and a rollback. It then
// returns to this version with helm rollback, which checks as little as a GitOps tool does.
func TestUpgradeFromLastRelease(t *testing.T) {
	r := installLastRelease(t, "--server-side=true")
	cluster, stop := r.awaitHealthy(3).Cluster, r.produce()
	held := []string{required, values("cluster"), shortDelay, "--set=settings.cluster.hold_feature_level=true"}
	if err := r.helm("upgrade", append([]string{chart}, held...)...); err == nil || !strings.Contains(err.Error(), mustStop) {
		t.Fatalf("a rolling upgrade: %v", err)
	}
	r.stop(held...)
	r.refuses("replicas=2,stopped=false", "drain and decommission them first")
	check(t, r.upgrade("stopped=false")) // revision 3
	r.checkRunning(cluster, false)

	r.stop("--reuse-values")
	check(t, r.helm("rollback", "1"))
	r.checkRunning(cluster, true)

	pods := r.brokers()
	check(t, r.helm("rollback", "3"))
	r.awaitGone(pods[2:])
	r.awaitProbe(2, "UPGRADING.md")
	r.checkHalted(pods[:2])
	r.refuses("podAnnotations.update=first", mustStop)
	r.stop("--reuse-values")
	check(t, r.upgrade("stopped=false,settings.cluster.hold_feature_level=false"))
	r.checkRunning(cluster, false)
	r.checkRecords(stop())
}

// TestUpgradeWithReusedValues at first keeps the old image, and has none of the new defaults. Helm 3 always
// patches on the client. Afterwards, another image with the same peer protocol rolls.
func TestUpgradeWithReusedValues(t *testing.T) {
	const patch = "--server-side=false"
	r := installLastRelease(t, patch)
	cluster, stop := r.awaitHealthy(3).Cluster, r.produce()
	r.roll(patch, "--reuse-values", "--set=podAnnotations.update=first")
	r.refuses("image.tag=", mustStop)
	r.stop(patch, "--reuse-values", "--set=image.tag=,networkPolicy.enabled=true")
	check(t, r.upgrade("stopped=false"))
	r.checkRunning(cluster, false)
	r.roll(patch, "--reuse-values", "--set=image.tag=next")
	service, err := r.get(core + "services/troupe-brokers")
	check(t, err)
	if !slices.Contains(service.Spec.Ports, servicePort{Port: 9644, TargetPort: 9644, Protocol: "TCP"}) {
		t.Errorf("the brokers' Service has the ports %+v", service.Spec.Ports)
	}
	r.checkRecords(stop())
}

// TestUpdateWithLaggingBroker keeps the first updated broker from catching up. The other two then
// restart as well, as after a failure of their nodes.
func TestUpdateWithLaggingBroker(t *testing.T) {
	r := install(t, "--set=settings.cluster.catch_up_bytes=64KiB") // applies only while producers write
	stop, pods := r.produce(), r.brokers()
	r.troupe("topic", "create", "backlog", "--partitions=3")
	r.troupe("acl", "allow", "shop", "all", "topic:backlog")
	r.held.Store("troupe-2")
	check(t, r.upgrade("podAnnotations.update=first"))
	r.awaitGone(pods[2:])
	client := r.externalClient(kgo.DefaultProduceTopic("backlog"), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordDeliveryTimeout(waitLimit), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	for range 200 {
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Value: make([]byte, 500_000)}).FirstErr())
	}
	// Small writes keep the throttle on at each leader of the backlog, and lower it after the large ones.
	var written atomic.Int64
	var writing sync.WaitGroup
	writing.Go(func() {
		for range time.Tick(20 * time.Millisecond) {
			if client.ProduceSync(t.Context(), &kgo.Record{}).FirstErr() != nil {
				return
			}
			written.Add(1)
		}
	})
	defer writing.Wait()
	defer client.Close()
	awaitWrites := func() {
		want := written.Load() + 250
		await(t, "steady writes", func() error {
			if left := want - written.Load(); left > 0 {
				return fmt.Errorf("%d are left", left)
			}
			return nil
		})
	}
	awaitWrites()
	r.held.Store("")
	r.checkHalted(pods[:2])

	// The throttle exempts a replica that a quorum needs, so troupe-2 starts after the others.
	r.held.Store("troupe-2")
	r.deletePods(r.brokers()[2])
	r.deletePods(pods[:2]...)
	await(t, "a new client to connect", r.newClients())
	awaitWrites()
	r.held.Store("")
	r.checkHalted(r.brokers()[:2])

	client.Close()
	records := stop()
	r.awaitUpdated()
	r.checkRecords(records)
}

// TestUpdateWithIsolatedBroker starts the first updated broker without a network.
func TestUpdateWithIsolatedBroker(t *testing.T) {
	r := install(t)
	stop, pods := r.produce(), r.brokers()
	r.isolated.Store("troupe-2")
	check(t, r.upgrade("podAnnotations.update=first"))
	r.awaitGone(pods[2:])
	r.checkHalted(pods[:2])

	r.isolated.Store("")
	r.deletePods(r.brokers()[2])
	r.awaitUpdated()
	if n := r.maxUnready.Load(); n != 1 {
		t.Errorf("%d brokers were unready at once", n)
	}
	r.checkRecords(stop())
}

// haltTime exceeds the time after which /readyz stops waiting for absent brokers.
const haltTime = 25 * time.Second

// checkHalted checks for haltTime that troupe-2 runs but is unready, that neither the update nor a
// node drain stops the other pods, and that new clients can connect.
func (r *release) checkHalted(others []*object) {
	r.t.Helper()
	r.awaitProbe(2, `"ready": false`)
	connect, began := r.newClients(), time.Now()
	await(r.t, "the update to stay halted", func() error {
		if pods := r.brokers(); survivors(others, pods) != len(others) || pods[2].ready() {
			r.t.Fatalf("the update went on after %v", time.Since(began))
		}
		check(r.t, connect())
		if time.Since(began) < haltTime {
			return errors.New("it is too early to tell")
		}
		return nil
	})
	for _, pod := range others {
		eviction := fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`,
			pod.Metadata.Name)
		err := r.call("POST", core+"pods/"+pod.Metadata.Name+"/eviction?dryRun=All", eviction, nil)
		if err == nil || !strings.Contains(err.Error(), "disruption budget") {
			r.t.Errorf("evicting %s: %v", pod.Metadata.Name, err)
		}
	}
}

// newClients returns a function that reads a record with a new client, through the bootstrap Service.
func (r *release) newClients() func() error {
	r.awaitProbe(1, `"ready"`) // that pod issues the certificate
	options := append(r.externalOptions(), kgo.ConsumeTopics(topic))
	return func() error {
		client, err := kgo.NewClient(options...)
		check(r.t, err)
		defer client.Close()
		ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
		defer cancel()
		if err := client.Ping(ctx); err != nil {
			return err
		}
		return client.PollRecords(ctx, 1).Err()
	}
}

// awaitUpdated waits until all three pods have the annotation of the update, and are healthy.
func (r *release) awaitUpdated() {
	r.t.Helper()
	r.awaitGone(slices.DeleteFunc(r.brokers(), func(pod *object) bool { return pod.Metadata.Annotations["update"] != "" }))
	r.awaitHealthy(3)
}
