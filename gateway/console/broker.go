package console

import (
	"maps"
	"slices"
	"strconv"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Setting is one setting of a broker. Value must not contain a secret.
type Setting struct {
	Name, Value, Description string
	Source                   string // "default", or where the setting was given
}

// brokerPage shows one broker.
type brokerPage struct {
	brokerRow
	Hosted         []hostedReplica
	Total          int // replicas of topics that the user may describe
	From, Through  int
	Previous, Next string // URLs of the adjacent pages of Hosted

	SettingsHidden bool
	Changed        []Setting // dynamic settings, and static ones that are not at their default
	Defaults       []Setting
}

// hostedReplica is a replica on the broker.
type hostedReplica struct {
	Topic     string
	Partition int32
	replicaCell
	State state // of the partition
	Bytes int64 // size of the leader's log, or -1 if unknown
}

// replicasPerPage is the number of replicas that a broker's page lists at a time.
const replicasPerPage = 50

func (v *visit) describeBroker() error {
	view, err := v.clusterView()
	if err != nil {
		return err
	}
	state := v.broker.Catalog()
	if err := v.identity.Require(state.Security, catalog.OperationDescribe, catalog.ResourceCluster, catalog.ClusterName); err != nil {
		return err
	}
	name := v.r.PathValue("broker")
	i := slices.IndexFunc(view.Nodes, func(n protocol.ClusterNode) bool { return n.Node.String() == name })
	if i < 0 {
		return protocol.NewError(protocol.CodeUnknownBroker, "broker %s is not in the cluster", oneLine(name, 40))
	}
	p := &brokerPage{brokerRow: v.brokerRow(view.Nodes[i])}
	if err := v.listReplicas(p); err != nil {
		return err
	}
	p.SettingsHidden = !v.identity.MayCluster(state.Security, catalog.OperationDescribeConfigs)
	if !p.SettingsHidden {
		v.listSettings(p, state)
	}
	return v.show("broker", &pageData{Title: "Broker " + p.Short, Section: "cluster", Command: "cluster status", Live: true, Data: p})
}

// listReplicas fills in the page of replicas that the URL selects.
func (v *visit) listReplicas(p *brokerPage) error {
	metadata := new(protocol.MetadataResponse)
	if err := v.request(v.r.Context(), &protocol.MetadataRequest{}, metadata); err != nil {
		return err
	}
	from, _ := strconv.Atoi(v.r.URL.Query().Get("from"))
	var all []hostedReplica
	for _, t := range metadata.Topics {
		for _, partition := range t.Partitions {
			if slices.Contains(partition.Replicas, p.Node) {
				all = append(all, hostedReplica{
					Topic: t.Topic, Partition: partition.Partition, State: state{Sign: "off", Word: "not checked"}, Bytes: -1,
				})
			}
		}
	}
	from = max(0, min(from, len(all)-1))
	p.Hosted = all[from:min(from+replicasPerPage, len(all))]
	p.Total, p.From, p.Through = len(all), from+1, from+len(p.Hosted)
	if from > 0 {
		p.Previous = brokerPath(p.Node) + "?from=" + strconv.Itoa(max(0, from-replicasPerPage))
	}
	if p.Through < p.Total {
		p.Next = brokerPath(p.Node) + "?from=" + strconv.Itoa(p.Through)
	}
	var t *protocol.DescribeTopicResponse
	for i := range p.Hosted {
		r := &p.Hosted[i]
		if i == 0 || r.Topic != p.Hosted[i-1].Topic {
			var err error
			if t, err = v.describeTopic(r.Topic); err != nil && !rejected(err) { // it may just have been deleted
				return err
			}
		}
		if int(r.Partition) < len(t.Partitions) {
			r.describe(&t.Partitions[r.Partition], p.ClusterNode)
		}
	}
	return nil
}

func (r *hostedReplica) describe(p *protocol.DescribedPartition, broker protocol.ClusterNode) {
	r.State = stateOf(p)
	if p.Role != "" {
		r.Bytes = p.Bytes
	}
	for _, m := range p.Members {
		if m.Node == broker.Node {
			r.replicaCell = cellOf(m, !broker.Alive)
		}
	}
}

// listSettings adds the dynamic settings, which the catalog holds for every broker. Static settings
// never leave their broker, so only its own console shows them.
func (v *visit) listSettings(p *brokerPage, state *catalog.State) {
	own := state.BrokerSettings.At(strconv.FormatInt(p.Number, 10))
	for _, name := range slices.Sorted(maps.Keys(own)) {
		p.Changed = append(p.Changed, Setting{Name: name, Value: own[name], Source: "dynamic, this broker"})
	}
	for _, name := range slices.Sorted(maps.Keys(state.ClusterSettings)) {
		if _, overridden := own[name]; !overridden {
			p.Changed = append(p.Changed, Setting{Name: name, Value: state.ClusterSettings[name], Source: "dynamic, cluster-wide"})
		}
	}
	if !p.Local {
		return
	}
	for _, s := range v.options.Settings {
		if s.Source == "default" {
			p.Defaults = append(p.Defaults, s)
		} else {
			p.Changed = append(p.Changed, s)
		}
	}
}

func brokerPath(n id.Node) string { return "/brokers/" + n.String() }
