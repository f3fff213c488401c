package charttest

import (
	"strings"
	"testing"
)

// TestRefusals checks that each mistake is rejected with a message that names the value.
func TestRefusals(t *testing.T) {
	needs(t, "helm")
	listener := func(fields ...string) string {
		return "externalListeners.out." + strings.Join(fields, ",externalListeners.out.")
	}
	balancer := listener("type=LoadBalancer", "port=9094", "host=$(POD_NAME).test") + ","
	nodePort := listener("type=NodePort", "port=9094", "host=$(HOST_IP)") + ","
	const bucket = "backup.enabled=true,backup.bucket.url=s3://backups/prod,"
	const monitor = "monitoring.serviceMonitor.enabled=true,"
	for _, c := range []struct{ set, want string }{
		// The wording of the schema's messages depends on Helm's version.
		{"replica=5", "replica"},
		{"replicas=0", "replicas"},
		{"storage.size=100GB", "size"},
		{"storage.size=100", "size"},
		{"zones.spread=true", "spread"},
		{"tls.enabled=true", "enabled"},
		{"clusterSecret.value=text", "value"},
		{"image.tag=1", "tag"},
		{"backup.keep=0", "keep"},
		{"backup.schedule=daily", "schedule"},
		{"backup.directory=../up", "directory"},
		{"backup.every=daily", "every"},
		{"backup.bucket.url=https://backups/prod", "url"},
		{"backup.bucket.endpoint=minio:9000", "endpoint"},
		{"tiering.endpoint=minio:9000", "endpoint"},
		{"tiering.url=s3://logs", "url"},
		{"rest.allowedOrigins={app.test}", "allowedOrigins"},
		{"rest.allowedOrigins={https://app.test/shop}", "allowedOrigins"},
		{"maintenance={troupe-1}", "maintenance"},
		{"networkPolicy.clients[0].podSelector.app=shop", "app"},
		{nodePort + listener("firstNodePort=30090", "host=192.0.2.1:9094"), "host"},
		{"extraEnv[0].value=1", "name"},
		{listener("type=LoadBalancer", "port=9094"), "host"},
		{nodePort + listener("firstNodePort=30091"), "firstNodePort"},

		{"image.repository=", "image.repository is required"},
		{"clusterSecret.name=", "clusterSecret.name is required"},
		{"backup.enabled=true", "backup.claimName is required"},
		{bucket + "backup.bucket.secretName=keys", "backup.every is required"},
		{bucket + "backup.claimName=backups", "choose one destination"},
		{bucket + "backup.every=5m", "set either backup.bucket.secretName"},
		{bucket + "backup.every=5m,backup.bucket.secretName=keys,backup.bucket.cloudRole=true", "set either"},
		{"backup.enabled=true,backup.claimName=backups,backup.bucket.region=a", "need backup.bucket.url"},
		{"tiering.secretName=keys,tiering.cloudRole=true", "choose one source of credentials"},
		{"settings.tiering.s3_region=a", "use tiering.region"},
		{"tiering.sseKmsKeyId=k", "needs tiering.sse=aws:kms"},
		{bucket + "backup.every=5m,backup.bucket.secretName=keys,backup.bucket.sseKmsKeyId=k", "needs backup.bucket.sse="},
		{monitor + "replicas=3", "/metrics needs a login"},
		{monitor + "insecure=true,settings.http.metrics_login=true", "/metrics needs a login"},
		{monitor + "monitoring.serviceMonitor.endpoint.basicAuth.password.name=p", "set scheme=https"},
		{"maintenance={3}", "lists troupe-3, but the last pod is troupe-2"},
		{"settings.maintenance.file=/stop", "use maintenance"},
		{balancer + listener("type=ClusterIP") + ",insecure=true,networkPolicy.enabled=true", "networkPolicy.external"},
		{"fullnameOverride=1st", "cannot be the prefix of Service names"},
		{`podLabels.app\.kubernetes\.io/name=x`, "podLabels cannot set app.kubernetes.io/name"},
		{`test.podLabels.app\.kubernetes\.io/component=broker`, "test.podLabels cannot set"},
		{nodePort + listener("firstNodePort=30090", "advertisedPort=443"), "advertisedPort needs type"},
		{"settings.cluster.join=", "settings cannot set cluster.join"},
		{`settings.cluster\.new_cluster=true`, "settings cannot set cluster.new_cluster"},
		{"settings.cluster.rack=a", "set zones.rack=false"},
		{"settings.http.address=:80", "the ports are fixed"},
		{"settings.rest.address=:8082", "use rest.enabled"},
		{"settings.rest.allowed_origins=*", "use rest.allowedOrigins"},
		{balancer + listener("port=8082") + ",rest.enabled=true", "another listener uses 8082"},
		{`settings.log.level=info,settings.log\.level=warn`, "settings has log.level twice"},
		{"extraEnv[0].name=TROUPE_GATEWAY_INSECURE", "extraEnv cannot set TROUPE_GATEWAY_INSECURE"},
		{"extraEnv[0].name=BROKERS", "extraEnv cannot set BROKERS"},
		{balancer + listener("port=9092"), "another listener uses 9092"},
		{balancer + listener("host=kafka.test"), "host must differ between brokers"},
		{balancer + listener("host=$(POD).test"), "host may use only"},
		{balancer + listener("firstNodePort=30090"), "need type NodePort"},
		{balancer + "insecure=true", "without a login"},
		{strings.ReplaceAll(balancer, ".out.", ".brokers.") + "replicas=3", "has a Service of this name"},
		{nodePort + "replicas=3", "firstNodePort is required"},
		{nodePort + listener("firstNodePort=30090") + ",replicas=11", "at most 10 brokers"},
		{nodePort + listener("firstNodePort=30090", "bootstrapNodePort=30095"), "belong to the brokers"},
		{nodePort + listener("firstNodePort=30090", "loadBalancerSourceRanges={192.0.2.0/24}"), "need type LoadBalancer"},
	} {
		_, err := template(t, "--set="+c.set)
		if err == nil {
			t.Errorf("%s was accepted", c.set)
		} else if _, message, _ := strings.Cut(err.Error(), "\nError: "); !strings.Contains(message, c.want) {
			t.Errorf("want %q: %v", c.want, err)
		}
	}
}
