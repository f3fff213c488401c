package charttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// release is the chart, installed as troupe in its own Kubernetes cluster.
type release struct {
	*kubelet
	authorities string   // the CA certificates that clients trust, in PEM
	login       []string // the flags of the troupe command in a pod
}

// shortDelay shortens the pause between restarts.
const shortDelay = "--set=leaderDelaySeconds=2"

// install starts a Kubernetes cluster and installs three brokers with the values in cluster.yaml.
func install(t *testing.T, flags ...string) *release {
	t.Helper()
	r := prepare(t, "cluster-secret", sevenNodes...)
	args := []string{"install", "troupe", chart, required, values("cluster"), shortDelay}
	_, err := helm(t, r.kubeconfig, append(args, flags...)...)
	check(t, err)
	r.awaitHealthy(3)
	return r
}

var sevenNodes = []string{"a1", "a2", "a3", "b1", "b2", "c1", "c2"}

// prepare starts a Kubernetes cluster that has a Secret with a cluster secret.
func prepare(t *testing.T, secretName string, nodes ...string) *release {
	t.Helper()
	if os.Getenv("TROUPE_KUBERNETES") == "" {
		testenv.Elsewhere(t, "check-kubernetes")
	}
	needs(t, "helm", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "unshare", "chroot",
		"nsenter", "ip", "curl", "tar")
	if os.Geteuid() != 0 {
		testenv.Unsupported(t, "only root can give a container its volumes")
	}
	troupe := program(t)
	p := startControlPlane(t)
	p.create("/api/v1/namespaces", `{"metadata": {"name": %q, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, namespace)
	addNodes(p, nodes)
	secret, err := output(exec.Command(troupe, "secret", "new"))
	check(t, err)
	p.create(core+"secrets", `{"metadata": {"name": %q}, "stringData": {"secret": %q}}`, secretName, secret)
	r := &release{kubelet: startKubelet(p, troupe), login: []string{"--secret-file=/etc/troupe/cluster/secret"}}
	r.authorities, err = output(exec.Command(troupe, "cert", "authority", "--secret-file", p.write("secret", secret)))
	check(t, err)
	await(t, "the controllers", func() error {
		return errors.Join(p.call("GET", core+"configmaps/kube-root-ca.crt", "", nil), p.call("GET", core+"serviceaccounts/default", "", nil))
	})
	return r
}

// addNodes adds nodes with volumes. A scheduler that ignored zones would choose the
// large nodes of zone a. A node's name starts with its zone.
func addNodes(p *controlPlane, nodes []string) {
	p.create("/apis/storage.k8s.io/v1/storageclasses",
		`{"metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
		"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}`)
	for _, node := range nodes {
		zone, size := node[:1], 3
		if zone == "a" {
			size = 1000
		}
		p.create("/api/v1/nodes", `{
			"metadata": {"name": %[1]q, "labels": {"kubernetes.io/hostname": %[1]q, "topology.kubernetes.io/zone": %q}},
			"status": {"capacity": {"cpu": %[3]d, "memory": "%[3]dGi", "pods": 100}}}`, node, zone, size)
		for i := range 4 {
			p.create("/api/v1/persistentvolumes", `{"metadata": {"name": "%s-%d"}, "spec": {"storageClassName": "local",
				"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": "/unused"},
				"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
					{"key": "topology.kubernetes.io/zone", "operator": "In", "values": [%q]}]}]}}}}`, node, i, zone)
		}
	}
}

// upgrade runs helm upgrade with further values.
func (r *release) upgrade(set string) error {
	return r.helm("upgrade", chart, "--reuse-values", "--set="+set)
}

// refuses checks that an upgrade fails with the given message.
func (r *release) refuses(set, want string) {
	r.t.Helper()
	if err := r.upgrade(set); err == nil || !strings.Contains(err.Error(), want) {
		r.t.Fatalf("upgrade with %s: got %v, want %q", set, err, want)
	}
}

// brokers returns the broker pods, in order.
func (r *release) brokers() []*object {
	r.t.Helper()
	pods, err := r.list(core + "pods?labelSelector=app.kubernetes.io/component=broker")
	check(r.t, err)
	return pods
}

// exec runs troupe as the operator in a broker's pod, against that broker, like kubectl exec.
func (r *release) exec(pod *object, args ...string) (string, error) {
	broker := fmt.Sprintf("--broker=%s.troupe-brokers.%s.svc.cluster.local:9642", pod.Metadata.Name, namespace)
	return r.execAsIs(pod, slices.Concat(args, r.login, []string{broker})...)
}

// execAsIs runs troupe in a broker's pod with only the given arguments.
func (r *release) execAsIs(pod *object, args ...string) (string, error) {
	c := pod.Spec.Containers[0]
	c.Args = args
	ctx, cancel := context.WithTimeout(r.t.Context(), waitLimit)
	defer cancel()
	command, err := r.command(ctx, pod, c)
	if err != nil {
		return "", err
	}
	return output(command)
}

// troupe runs a command that must succeed in the pod troupe-1.
func (r *release) troupe(args ...string) string {
	r.t.Helper()
	out, err := r.exec(r.brokers()[1], args...)
	check(r.t, err)
	return out
}

// status is the output of troupe cluster status.
type status struct {
	Cluster string
	Nodes   []brokerStatus
}

type brokerStatus struct {
	Node, Kafka, Rack string
	Alive             bool
	Replicas          int
}

// of returns the live broker in a pod.
func (s status) of(pod *object) brokerStatus {
	for _, n := range s.Nodes {
		if n.Alive && strings.HasPrefix(n.Kafka, pod.Metadata.Name+".") {
			return n
		}
	}
	return brokerStatus{}
}

// awaitHealthy waits until there are n pods, all ready, and they form one healthy cluster in which
// each has replicas.
func (r *release) awaitHealthy(n int) (s status) {
	r.t.Helper()
	await(r.t, fmt.Sprint(n, " healthy brokers"), func() error {
		pods := r.brokers()
		if len(pods) != n {
			return fmt.Errorf("there are %d pods", len(pods))
		}
		for _, pod := range pods {
			if !pod.ready() {
				_, why := r.probe(pod)
				return fmt.Errorf("%s is not ready: %s", pod.Metadata.Name, why)
			}
		}
		out, err := r.exec(pods[0], "cluster", "status", "--output=json", fmt.Sprint("--brokers=", n))
		if err != nil {
			return err
		}
		s = status{}
		check(r.t, json.Unmarshal([]byte(out), &s))
		if slices.ContainsFunc(pods, func(pod *object) bool { return s.of(pod).Replicas == 0 }) {
			return fmt.Errorf("a broker has no replicas: %+v", s.Nodes)
		}
		return nil
	})
	return s
}

// awaitProbe waits until a broker's readiness probe mentions a text.
func (r *release) awaitProbe(index int, want string) {
	r.t.Helper()
	r.awaitProbeAt(index, "", want)
}

// awaitProbeAt is awaitProbe with another path than the chart's, unless path is empty.
func (r *release) awaitProbeAt(index int, path, want string) {
	r.t.Helper()
	await(r.t, fmt.Sprintf("troupe-%d to report %q", index, want), func() error {
		pod, err := r.get(fmt.Sprint(core, "pods/troupe-", index))
		if err != nil {
			return err
		}
		if path != "" {
			pod.Spec.Containers[0].ReadinessProbe.HTTPGet.Path = path
		}
		if _, body := r.probe(pod); !strings.Contains(body, want) {
			return errors.New(body)
		}
		return nil
	})
}

// deletePods deletes pods at once, and waits until they are gone.
func (r *release) deletePods(pods ...*object) {
	r.t.Helper()
	for _, pod := range pods {
		check(r.t, r.call("DELETE", core+"pods/"+pod.Metadata.Name, "", nil))
	}
	r.awaitGone(pods)
}

func (r *release) awaitGone(pods []*object) {
	r.t.Helper()
	await(r.t, "the old pods to stop", func() error {
		if n := survivors(pods, r.brokers()); n > 0 {
			return fmt.Errorf("%d are left", n)
		}
		return nil
	})
}

// survivors counts the pods that are in both lists.
func survivors(before, after []*object) (n int) {
	for _, pod := range before {
		if slices.ContainsFunc(after, func(o *object) bool { return o.Metadata.UID == pod.Metadata.UID }) {
			n++
		}
	}
	return n
}

// deleteClaims deletes the pods' claims, so that their successors get empty volumes.
func (r *release) deleteClaims(pods ...*object) {
	r.t.Helper()
	for _, pod := range pods {
		check(r.t, r.call("DELETE", core+"persistentvolumeclaims/data-"+pod.Metadata.Name, "", nil))
	}
}
