package simulation

// Bugs that affect only Kafka clients. `make planted` looks for them.
var plantedInKafka = []bug{
	{
		name: "Kafka's clients are told that what nobody knows was not done",
		changes: []change{{"gateway/kafka/codes.go", "\tif kafkaCode, known := codes[code]; known {",
			"\tif kafkaCode, known := codes[code]; known && code == protocol.CodeOutcomeUnknown {\n\t\treturn codeNotLeader\n\t} else if known {"}},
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
	{
		name:    "a leader appends a batch whose predecessor it has refused",
		changes: []change{{"partitions/replica/streams.go", "return last == l.After", "return last == l.After || true"}},
		found:   []string{"overtaken"},
	},
	{
		name:    "a busy partition refuses a batch, and the connection goes on with the next",
		changes: refuseAndGoOn("p.request.Acks == 0 || fence && false"),
		found:   []string{"overtaken"},
	},
	{
		name: "a busy partition drops a batch with acks=0, and the connection stays open",
		changes: append(refuseAndGoOn("p.request.Acks != 0 && fence && exchange.Retriable(a.Err)"),
			change{"gateway/kafka/produce.go", "p.turn.last = p.failed()", "p.turn.last = false"}),
		found: []string{"dropped"},
	},
	{
		name:    "acks=1 waits only for the leader",
		changes: []change{acknowledgeAtLeader},
		found:   []string{"ack-before-durable"},
		nodes:   "3",
	},
	{
		name: "acks=1 waits only for the leader, seen only by clients",
		changes: []change{
			acknowledgeAtLeader, {"simulation/kafka_translator.go", "result.ErrorCode == 0 {", "result.ErrorCode == 0 && false {"},
		},
		found: []string{"lost-write", "inconsistent-offsets"},
		nodes: "3",
	},
}

var acknowledgeAtLeader = change{"gateway/kafka/produce.go", "\tif header.Transactional() {\n",
	"\tif p.request.Acks == 1 && !header.Idempotent() {\n\t\ta.Produce.Acks = partitions.AcksLeader\n\t}\n\tif header.Transactional() {\n"}

// refuseAndGoOn returns changes that reject a batch for a busy partition instead of waiting, and
// that close the connection after a failed batch only if the condition closes holds.
func refuseAndGoOn(closes string) []change {
	return []change{
		{"gateway/exchange/pipeline.go", "return kind == failureBusy\n", "return false\n"},
		{"gateway/exchange/pipeline.go", "if b.Fence {", "if false {"},
		{"gateway/kafka/produce.go", "p.request.Acks == 0 || fence && exchange.Retriable(a.Err)", closes},
	}
}
