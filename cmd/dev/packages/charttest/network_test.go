package charttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// ingressRule is a rule of a NetworkPolicy whose peers are pods in its own namespace.
type ingressRule struct {
	From []struct {
		PodSelector struct{ MatchLabels map[string]any }
	}
	Ports []servicePort
}

// openPorts returns the ports to which a NetworkPolicy admits a pod.
func openPorts(policy, pod *object) string {
	var open []string
	for _, rule := range policy.Spec.Ingress {
		admitted := len(rule.From) == 0
		for _, peer := range rule.From {
			var selector object
			selector.Spec.Selector = peer.PodSelector.MatchLabels
			admitted = admitted || len(selector.Spec.Selector) == 0 || selector.selects(pod)
		}
		for _, p := range rule.Ports {
			if admitted {
				open = append(open, strings.TrimSuffix(fmt.Sprint(p.Port, "/", p.Protocol), "/TCP"))
			}
		}
	}
	slices.Sort(open)
	return strings.Join(open, " ")
}

func TestNetworkPolicy(t *testing.T) {
	if render(t)["NetworkPolicy/troupe"] != nil {
		t.Error("the policy is on by default")
	}
	objects := render(t, values("everything"))
	app := func(name string) *object {
		pod := new(object)
		pod.Metadata.Labels = map[string]string{"app": name}
		return pod
	}
	const client = "8081 9092 9094 9095 9642 9645"
	for pod, want := range map[*object]string{
		objects["StatefulSet/log"].pod():    "8081 9092 9094 9095 9642 9643 9644 9644/UDP 9645",
		objects["CronJob/log-backup"].pod(): client,
		objects["Pod/log-test"]:             client,
		app("shop"):                         client,
		app("prometheus"):                   "9094 9095 9645",
		app("other"):                        "9094 9095",
	} {
		if got := openPorts(objects["NetworkPolicy/log"], pod); got != want {
			t.Errorf("a pod with %v reaches %s, want %s", pod.Metadata.Labels, got, want)
		}
	}
	policy := render(t, values("everything"),
		"--set=networkPolicy.external[0].podSelector.matchLabels.app=proxy")["NetworkPolicy/log"]
	proxy, other := openPorts(policy, app("proxy")), openPorts(policy, app("other"))
	if proxy != "9094 9095" || other != "" {
		t.Errorf("the proxy reaches %q, and another pod %q", proxy, other)
	}
}

func TestRESTPort(t *testing.T) {
	const origins = "https://a.test,http://localhost:3000"
	flags := []string{"--set=networkPolicy.enabled=true,rest.allowedOrigins={" + origins + "}"}
	for name, o := range render(t, flags...) {
		if strings.Contains(fmt.Sprint(o.fields), ":8082") {
			t.Errorf("%s has the port by default", name)
		}
	}
	objects := render(t, append(flags, "--set=rest.enabled=true")...)
	set, policy := objects["StatefulSet/troupe"], objects["NetworkPolicy/troupe"]
	if !slices.ContainsFunc(objects["Service/troupe"].Spec.Ports, func(p servicePort) bool { return p.Port == 8082 }) {
		t.Error("the Service lacks the port")
	}
	if !strings.Contains(fmt.Sprint(set.fields), "containerPort:8082") {
		t.Error("the container lacks the port")
	}
	client, other := openPorts(policy, objects["Pod/troupe-test"]), openPorts(policy, new(object))
	if !strings.Contains(client, "8082") || other != "" {
		t.Errorf("a client reaches %q, and another pod %q", client, other)
	}
	settings := settingsOf(t, objects, set)
	if address, allowed := settings["rest.address"], settings["rest.allowed_origins"]; address != "0.0.0.0:8082" || allowed != origins {
		t.Errorf("the broker listens at %q, and allows %q", address, allowed)
	}
}

func TestNodePortsOnIPv6(t *testing.T) {
	for _, host := range []string{"$(HOST_IP)", "2001:db8::1"} {
		objects := render(t, values("everything"), "--set=settings=null,externalListeners.nodes.host="+host)
		set := objects["StatefulSet/log"]
		set.pod().Status.HostIP = "2001:db8::1"
		got := settingsOf(t, objects, set)["kafka.advertise_listeners"]
		if !strings.HasPrefix(got, "nodes=[2001:db8::1]:30012,") {
			t.Errorf("with %s, the broker advertises %s", host, got)
		}
	}
}

func TestClientsMayShareAnAddress(t *testing.T) {
	for set, want := range map[string]string{
		"fullnameOverride=troupe":                                                     "2147483647",
		"settings.gateway.connections_per_address=7":                                  "7",
		"extraEnv[0].name=TROUPE_GATEWAY_CONNECTIONS_PER_ADDRESS,extraEnv[0].value=8": "8",
	} {
		objects := render(t, "--set-string="+set)
		if got := settingsOf(t, objects, objects["StatefulSet/troupe"])["gateway.connections_per_address"]; got != want {
			t.Errorf("with %s, the limit is %s, want %s", set, got, want)
		}
	}
}
