package charttest

import (
	"encoding/json"
	"fmt"
	"testing"
)

// TestLifecycle installs, upgrades, backs up and scales a cluster while a client writes to it.
func TestLifecycle(t *testing.T) {
	r := install(t)
	first, pods := r.awaitHealthy(3), r.brokers()
	racks := map[string]bool{}
	for _, pod := range pods {
		rack := first.of(pod).Rack
		if rack != pod.Spec.NodeName[:1] || racks[rack] {
			t.Fatalf("%s on node %s has rack %q; other brokers have %v", pod.Metadata.Name, pod.Spec.NodeName, rack, racks)
		}
		racks[rack] = true
	}
	await(t, "the budget to allow one disruption", func() error {
		budget, err := r.get("/apis/policy/v1/namespaces/" + namespace + "/poddisruptionbudgets/troupe")
		if err == nil && budget.Status.DisruptionsAllowed != 1 {
			err = fmt.Errorf("it allows %d", budget.Status.DisruptionsAllowed)
		}
		return err
	})
	_, err := helm(t, r.kubeconfig, "test", "troupe", "--timeout=1m")
	check(t, err)
	// The API server validates the remaining options. Pods in other namespaces never run.
	_, err = helm(t, r.kubeconfig, "install", "other", chart, required, values("everything"), "--namespace=other", "--create-namespace",
		"--set=monitoring.serviceMonitor.enabled=false,monitoring.alerts.enabled=false")
	check(t, err)
	_, err = helm(t, r.kubeconfig, "install", "bucket", chart, required, values("bucket"), "--namespace=other",
		"--set=monitoring.serviceMonitor.enabled=false")
	check(t, err)

	t.Log("a rolling upgrade from the brokers' own certificates to one from another CA")
	authority, certificate, key := newCertificate(t,
		"troupe.data.svc.cluster.local", "*.troupe-brokers.data.svc.cluster.local", "*.kafka.test")
	r.create(core+"secrets", `{"metadata": {"name": "server"}, "stringData": {"ca.crt": %q, "tls.crt": %q, "tls.key": %q}}`,
		authority, certificate, key)
	r.authorities += authority
	stop := r.produce()
	r.maxUnready.Store(0)
	check(t, r.upgrade("tls.secretName=server"))
	r.awaitGone(pods)
	r.login = append(r.login, "--authority=/etc/troupe/tls/ca.crt")
	r.awaitHealthy(3)
	if n := r.maxUnready.Load(); n != 1 {
		t.Errorf("%d brokers were unready at once", n)
	}
	r.backUp()

	t.Log("scaling up and down restarts no broker")
	pods = r.brokers()
	check(t, r.upgrade("replicas=4,bootstrap=false"))
	added := r.awaitHealthy(4).of(r.brokers()[3]).Node
	r.refuses("replicas=3", "drain and decommission them first")
	r.troupe("cluster", "drain", added, "--wait")
	r.troupe("cluster", "decommission", added)
	check(t, r.upgrade("replicas=3,drainedDownTo=3"))
	if last := r.awaitHealthy(3); last.Cluster != first.Cluster || survivors(pods, r.brokers()) != 3 {
		t.Errorf("cluster %s became %s, and kept %d pods", first.Cluster, last.Cluster, survivors(pods, r.brokers()))
	}
	r.checkRecords(stop())
}

// backUp runs the backup's CronJob once.
func (r *release) backUp() {
	r.t.Helper()
	const batch = "/apis/batch/v1/namespaces/" + namespace + "/"
	r.create(core+"persistentvolumeclaims", `{"metadata": {"name": "backups"}, "spec": {"storageClassName": "local",
		"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`)
	var cronJob struct {
		Spec struct {
			JobTemplate struct{ Spec json.RawMessage }
		}
	}
	check(r.t, r.call("GET", batch+"cronjobs/troupe-backup", "", &cronJob))
	r.create(batch+"jobs", `{"metadata": {"name": "backup"}, "spec": %s}`, cronJob.Spec.JobTemplate.Spec)
	await(r.t, "the backup", func() error {
		job, err := r.get(batch + "jobs/backup")
		if job.Status.Failed > 0 {
			r.t.Fatal("the backup failed")
		}
		if err == nil && job.Status.Succeeded == 0 {
			err = fmt.Errorf("the job has the status %+v", job.Status)
		}
		return err
	})
}

// TestLostVolumeOfFirstPod restarts all pods twice while the first is a new member. The second time,
// its predecessor is gone, so it takes the last broker to start for the one that it replaces. With
// ordered startup, it would wait for that broker and also keep it from starting.
func TestLostVolumeOfFirstPod(t *testing.T) {
	r := install(t)
	records := r.produce()()
	check(t, r.upgrade("replicas=4"))
	before, lost := r.awaitHealthy(4), r.brokers()[0]
	predecessor := before.of(lost).Node
	r.deleteClaims(lost)
	r.deletePods(lost)
	r.awaitProbe(0, "troupe cluster decommission "+predecessor)
	r.refuses("settings.log.level=debug", "only 3 of 4 brokers are ready")

	r.deletePods(r.brokers()...)
	for i := 1; i < 4; i++ {
		r.awaitProbeAt(i, "/readyz?for=routing", `"ready": true`)
	}
	r.awaitProbeAt(0, "/readyz?for=routing", "troupe cluster decommission "+predecessor)
	await(t, "one endpoint, and no more while a broker is lost", func() error {
		set, err := r.get("/apis/apps/v1/namespaces/" + namespace + "/statefulsets/troupe")
		if err == nil && set.Status.ReadyReplicas != 1 {
			err = fmt.Errorf("%d pods are ready", set.Status.ReadyReplicas)
		}
		return err
	})
	r.refuses("settings.log.level=debug", "only 1 of 4 brokers are ready")
	r.checkRecords(records)

	r.held.Store("troupe-0")
	r.deletePods(r.brokers()[0])
	r.troupe("cluster", "decommission", predecessor)
	r.deletePods(r.brokers()...)
	r.held.Store("")
	if after := r.awaitHealthy(4); after.Cluster != before.Cluster {
		t.Errorf("cluster %s became %s", before.Cluster, after.Cluster)
	}
	r.checkRecords(records)
}

// TestNoSecondCluster gives the three original pods empty volumes while the fourth, which has the
// only data, is slow to start. Then it empties all volumes with bootstrap=false.
func TestNoSecondCluster(t *testing.T) {
	r := install(t)
	r.troupe("topic", "create", topic, "--partitions=6")
	check(t, r.upgrade("replicas=4"))
	r.awaitHealthy(4)

	pods := r.brokers()
	r.held.Store(allPods) // a new pod that met an old one would join its cluster
	r.deleteClaims(pods[:3]...)
	r.deletePods(pods...)
	r.held.Store("troupe-3")
	for i := range 3 {
		r.awaitProbe(i, "found 3 of 4 brokers; waiting for troupe-3.")
	}

	check(t, r.upgrade("bootstrap=false"))
	pods = r.brokers()
	r.deleteClaims(pods...)
	r.deletePods(pods...)
	r.held.Store("")
	for i := range 4 {
		r.awaitProbe(i, "waiting to join a cluster")
	}
}
