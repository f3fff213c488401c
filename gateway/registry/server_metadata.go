package registry

// apiVersion is the release of Confluent's registry whose API this one has.
const apiVersion = "8.2.0"

func (c *call) getClusterID() (any, error) {
	clusters := map[string]string{"kafka-cluster": c.state.Cluster.String(), "schema-registry-cluster": "schema-registry"}
	return map[string]any{"id": "", "scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
}

func (c *call) listContexts() (any, error) { return paginate(c, []string{defaultContext}) }
