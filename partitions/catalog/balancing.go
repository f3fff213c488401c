package catalog

// AutoBalanceEnable is the cluster setting that lets the cluster balance itself.
const AutoBalanceEnable = "auto.balance.enable"

var balanceSetting = Setting{
	Name: AutoBalanceEnable, Type: TypeBoolean, Unit: "boolean", Range: "true or false", Default: "true",
	Description: "reassign partitions to spread them over racks, even out the brokers and free nearly full disks; " +
		"drains and the replacement of lost replicas do not depend on it",
	since: Capacity,
}

// Balances reports whether automatic balancing is turned on.
func (s *State) Balances() bool { return s.ClusterSettings[AutoBalanceEnable] != "false" }
