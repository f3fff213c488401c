package charttest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const allPods = "*"

// kubelet simulates the kubelets and the DNS of all nodes. It runs each scheduled pod on a new
// loopback address, and reports its status.
type kubelet struct {
	*controlPlane
	program string
	network string // the first three bytes of the pods' addresses
	// held names a pod that is not started, as if its node were slow. It may be allPods.
	held atomic.Value
	// isolated names a pod whose broker starts in a network of its own, where only probes reach it.
	isolated atomic.Value
	networks sync.Map // the process ID of each such broker, by pod UID
	// maxUnready is the highest number of brokers that were unready while a pod was being deleted.
	maxUnready atomic.Int32

	stop    map[string]context.CancelFunc // by pod UID
	running sync.WaitGroup

	mu        sync.Mutex
	hosts     *os.File          // /etc/hosts of all pods
	addresses map[string]string // by DNS name
}

func startKubelet(p *controlPlane, program string) *kubelet {
	k := &kubelet{
		controlPlane: p, program: program, network: fmt.Sprintf("127.%d.%d.", 64+rand.IntN(64), rand.IntN(256)),
		stop: map[string]context.CancelFunc{}, addresses: map[string]string{},
	}
	var err error
	k.hosts, err = os.Create(filepath.Join(p.directory, "hosts"))
	check(p.t, errors.Join(err, k.hosts.Chmod(0o644)))
	k.running.Go(func() {
		ticker := time.NewTicker(pollInterval)
		defer ticker.Stop()
		for ; p.t.Context().Err() == nil; <-ticker.C {
			k.report(k.sync())
		}
	})
	p.t.Cleanup(func() {
		k.running.Wait()
		k.hosts.Close()
		if logs, _ := filepath.Glob(filepath.Join(p.directory, "pods", "*", "log")); p.t.Failed() {
			for _, log := range logs {
				p.t.Logf("%s:\n%s", filepath.Base(filepath.Dir(log)), tail(log, 8))
			}
		}
	})
	return k
}

// report fails the test for an error that does not come from its end.
func (k *kubelet) report(err error) {
	if err != nil && k.t.Context().Err() == nil {
		k.t.Error(err)
	}
}

// sync starts and stops pods, and updates the DNS names of Services.
func (k *kubelet) sync() error {
	pods, podsErr := k.list(core + "pods")
	services, servicesErr := k.list(core + "services")
	if err := errors.Join(podsErr, servicesErr); err != nil {
		return err
	}
	for _, pod := range pods {
		uid, deleted := pod.Metadata.UID, pod.Metadata.DeletionTimestamp != ""
		held := k.held.Load()
		if k.stop[uid] == nil && pod.Spec.NodeName != "" && (deleted || held != pod.Metadata.Name && held != allPods) {
			ctx, stop := context.WithCancel(k.t.Context())
			k.stop[uid] = stop
			started := *pod
			started.Status.PodIP = fmt.Sprint(k.network, len(k.stop))
			k.running.Go(func() { k.report(k.runPod(ctx, &started)) })
		}
		if deleted && k.stop[uid] != nil {
			k.stop[uid]()
			unready := slices.DeleteFunc(slices.Clone(pods), func(o *object) bool { return o.ready() || o.Spec.Subdomain == "" })
			k.maxUnready.Store(max(k.maxUnready.Load(), int32(len(unready))))
		}
	}
	var err error
	for _, s := range services {
		err = errors.Join(err, k.publish(s.Metadata.Name, endpoint(s, pods)))
	}
	return err
}

// endpoint returns the address of a pod to which a Service routes, or "".
func endpoint(service *object, pods []*object) string {
	for _, pod := range pods {
		if service.selects(pod) && (pod.ready() || service.Spec.PublishNotReadyAddresses) {
			return pod.Status.PodIP
		}
	}
	return ""
}

// publish sets the address of a name in the namespace's DNS domain.
func (k *kubelet) publish(name, ip string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.addresses[name] == ip {
		return nil
	}
	k.addresses[name] = ip
	var lines string
	for name, ip := range k.addresses {
		if ip != "" {
			lines += fmt.Sprintf("%s %s.%s.svc.cluster.local\n", ip, name, namespace)
		}
	}
	// The file is mounted, so it cannot be replaced. One write of a fixed size never leaves it empty.
	_, err := k.hosts.WriteAt(fmt.Appendf(nil, "%-4095s\n", lines), 0)
	return err
}

// runPod runs a pod's containers, and removes the pod once ctx says that it is deleted.
func (k *kubelet) runPod(ctx context.Context, pod *object) error {
	phase := "Succeeded"
	failure := k.runContainers(ctx, pod)
	if failure != nil {
		phase = "Failed"
		failure = fmt.Errorf("pod %s: %w\n%s", pod.Metadata.Name, failure, tail(k.podPath(pod, "log"), 10))
	}
	k.report(failure)
	if err := k.setStatus(pod, phase, false); err != nil {
		return err
	}
	<-ctx.Done()
	options := fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, pod.Metadata.UID)
	_ = k.call("DELETE", core+"pods/"+pod.Metadata.Name, options, nil) // fails if another client has removed it
	return nil
}

func (k *kubelet) runContainers(ctx context.Context, pod *object) error {
	if pod.Spec.Subdomain != "" {
		if err := k.publish(pod.Spec.Hostname+"."+pod.Spec.Subdomain, pod.Status.PodIP); err != nil {
			return err
		}
	}
	if err := errors.Join(k.prepareVolumes(pod), k.setStatus(pod, "Pending", false)); err != nil {
		return err
	}
	log, err := os.Create(k.podPath(pod, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if ctx.Err() != nil {
			return nil
		}
		command, err := k.command(k.t.Context(), pod, c)
		if err != nil {
			return err
		}
		command.Stdout, command.Stderr = log, log
		isolated := c.ReadinessProbe != nil && k.isolated.Load() == pod.Metadata.Name
		if isolated {
			command.Args = append([]string{"unshare", "--net", "sh", "-ec", `ip link set lo up; exec "$@"`, "sh"},
				command.Args...)
		}
		if err := command.Start(); err != nil {
			return err
		}
		if isolated {
			k.networks.Store(pod.Metadata.UID, command.Process.Pid)
		}
		forget := context.AfterFunc(ctx, func() { _ = command.Process.Signal(syscall.SIGTERM) })
		exited := make(chan error, 1)
		go func() { exited <- command.Wait() }()
		err = k.probeUntil(exited, pod, c)
		forget()
		if err != nil {
			return fmt.Errorf("container %s: %w", c.Name, err)
		}
	}
	return nil
}

// probeUntil copies a container's readiness into its pod's status until it exits.
func (k *kubelet) probeUntil(exited <-chan error, pod *object, c container) error {
	if c.ReadinessProbe == nil {
		return <-exited
	}
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for reported := 0; ; {
		select {
		case err := <-exited:
			return err
		case <-ticker.C:
		}
		_ = k.refreshConfigMaps(pod) // the files outlast a deleted ConfigMap
		if status, _ := k.probe(pod); status != reported {
			reported = status
			k.report(k.setStatus(pod, "Running", status == http.StatusOK))
		}
	}
}

var prober = &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// probe returns the status and body of a pod's readiness probe, or 0 and the error.
func (k *kubelet) probe(pod *object) (int, string) {
	if pod.Status.PodIP == "" {
		return 0, "the pod has not started"
	}
	get := pod.Spec.Containers[0].ReadinessProbe.HTTPGet
	url := fmt.Sprintf("http://%s:%d%s", pod.Status.PodIP, get.Port, get.Path)
	if pid, isolated := k.networks.Load(pod.Metadata.UID); isolated {
		out, err := output(exec.Command("nsenter", "--net", fmt.Sprint("--target=", pid),
			"curl", "--silent", "--noproxy", "*", "--max-time", "2", "--write-out", "%{http_code}", url))
		if err != nil {
			return 0, err.Error()
		}
		status, _ := strconv.Atoi(out[len(out)-3:])
		return status, out[:len(out)-3]
	}
	resp, err := prober.Get(url)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(body)
}

func (k *kubelet) setStatus(pod *object, phase string, ready bool) error {
	status := map[bool]string{true: "True", false: "False"}[ready]
	return k.call("PATCH", core+"pods/"+pod.Metadata.Name+"/status", fmt.Sprintf(`{"metadata": {"uid": %q}, "status": {
		"phase": %q, "podIP": %q, "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`,
		pod.Metadata.UID, phase, pod.Status.PodIP, status, time.Now().UTC().Format(time.RFC3339)), nil)
}
