package simulation

// Bugs that only clients of Kafka's protocol meet. `make planted` looks for them.
var plantedInKafka = []bug{
	{
		name: "Kafka's clients are told that what nobody knows was not done",
		changes: []change{{"gateway/kafka/codes.go", "	if told, known := codes[code]; known {",
			"	if told, known := codes[code]; known && code == protocol.CodeOutcomeUnknown {\n		return codeNotLeader\n	} else if known {"}},
		found: []string{"aborted-read", "duplicate"},
		nodes: "3",
	},
	{
		name:    "Kafka's clients know the brokers by their places in a list",
		changes: []change{{"gateway/kafka/numbers.go", "Broker{Number: node.Number, ", "Broker{Number: int32(len(v.Brokers)), "}},
		found:   []string{"wrong-address", "false-leader"},
		nodes:   "3",
	},
	{
		name:    "Metadata names a dead leader that is missing from its list of brokers",
		changes: []change{{"gateway/kafka/numbers.go", "	case v.listed(node):", "	case node != 0:"}},
		found:   []string{"unlisted-leader"},
		nodes:   "3",
	},
}
