package charttest

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// fromManual returns the first group of each match of a pattern in an operations page.
func fromManual(t *testing.T, page, pattern string) (found []string) {
	t.Helper()
	text, err := os.ReadFile("../../../../docs/operations/" + page)
	check(t, err)
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		found = append(found, match[1])
	}
	if found == nil {
		t.Fatalf("%s has no match of %s", page, pattern)
	}
	return found
}

// TestManualInstallation runs the manual's Helm commands in their order, with the chart's own defaults.
func TestManualInstallation(t *testing.T) {
	// The stand-in for the kubelet serves no logs.
	placeholders := strings.NewReplacer("bin/packages/troupe-VERSION.tgz", chart, "CHART", chart, "REGISTRY", "example.test", "--logs", "")
	for name, c := range map[string]struct {
		nodes []string
		flags string
	}{
		"three zones": {nodes: sevenNodes},
		"single node": {[]string{"b1"}, fromManual(t, "KUBERNETES.md", `(?m)^(--set .*)`)[0]},
	} {
		t.Run(name, func(t *testing.T) {
			r, commands := prepare(t, "troupe", c.nodes...), fromManual(t, "KUBERNETES.md", `(?m)^helm ([^#\n]*)`)
			commands[0] += " " + c.flags
			first := 0
			for _, line := range commands {
				_, err := helm(t, r.kubeconfig, strings.Fields(placeholders.Replace(line))...)
				check(t, err)
				r.awaitHealthy(3)
				var set struct{ Metadata struct{ Generation int } }
				check(t, r.call("GET", "/apis/apps/v1/namespaces/"+namespace+"/statefulsets/troupe", "", &set))
				if first == 0 {
					first = set.Metadata.Generation
				} else if set.Metadata.Generation != first {
					t.Errorf("helm %s has changed the StatefulSet", line)
				}
			}
		})
	}
}

// TestServiceAccountTokens follows the manual with a real API server, which serves its keys only
// after a login. The external listener has a certificate from another CA.
func TestServiceAccountTokens(t *testing.T) {
	r := prepare(t, "cluster-secret", sevenNodes...)
	authority, certificate, key := newCertificate(t, "*.kafka.test")
	r.create(core+"secrets", `{"metadata": {"name": "public"}, "stringData": {"tls.crt": %q, "tls.key": %q}}`, certificate, key)
	printed := fromManual(t, "OIDC.md", "(?s)```yaml\n(.*?)```")[0]
	local := r.write("oidc.yaml", strings.ReplaceAll(printed, "kubernetes.default.svc", "127.0.0.1:"+r.port))
	_, err := helm(t, r.kubeconfig, "install", "troupe", chart, required, values("cluster"), "--values="+local,
		"--set=externalListeners.public.tlsSecretName=public")
	check(t, err)
	r.awaitHealthy(3)
	internal := r.write("authority.pem", r.authorities)
	r.authorities = authority
	r.checkRecords(r.produce()())

	r.troupe("cluster", "settings", "--set=oidc.issuer="+issuer, "--set=oidc.audience=troupe",
		"--set=oidc.groups_claim=kubernetes.io.namespace")
	r.troupe("acl", "allow", "Group:"+namespace, "read", "topic:"+topic)
	for audience, want := range map[string]string{"troupe": topic, "other": "audience"} {
		var issued struct{ Status struct{ Token string } }
		check(t, r.call("POST", core+"serviceaccounts/default/token", `{"spec": {"audiences": ["`+audience+`"]}}`, &issued))
		out, err := exec.CommandContext(t.Context(), r.program, "topic", "list", "--authority="+internal,
			"--broker="+r.brokers()[1].Status.PodIP+":9642", "--oidc-token-file="+r.write("token", issued.Status.Token)).CombinedOutput()
		if (err == nil) != (audience == "troupe") || !strings.Contains(string(out), want) {
			t.Errorf("a token for %s: %v\n%s", audience, err, out)
		}
	}
}
