package protocol

import "troupe/partitions/id"

// Transaction describes a transactional id and its current or last transaction.
type Transaction struct {
	ID string
	// State is Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit or CompleteAbort, as in
	// Kafka.
	State         string
	Producer      id.Producer
	Epoch         int16
	Number        int64 // identifies the transaction among those of its id; 0 in state Empty
	TimeoutMillis int32
	Started       id.Timestamp // NoTimestamp in state Empty
	Updated       id.Timestamp
	// Cause is why the transaction ended: "producer", "timeout", "fenced" or "operator". It is empty
	// in the states Empty and Ongoing.
	Cause       string
	Coordinator id.Node // 0 if unknown
	// Partitions are those of an ongoing transaction, or those that still wait for a marker. Only
	// DescribeTransaction returns them.
	Partitions []GroupPartitions
}

func (t *Transaction) summary() []field {
	return []field{
		textField("transactional_id", &t.ID),
		textField("state", &t.State),
		intField("producer", &t.Producer, -1),
		epochField("epoch", &t.Epoch, -1),
		intField("number", &t.Number, 0),
		intField("timeout_ms", &t.TimeoutMillis, 0),
		intField("started", &t.Started, -1),
		intField("updated", &t.Updated, -1),
		textField("cause", &t.Cause),
		{
			key:   "coordinator",
			write: func(w *writer) { w.node(t.Coordinator) },
			read:  func(r *reader) { t.Coordinator = r.node() },
		},
	}
}

// layout is that of an entry of ListTransactionsResponse.
func (t *Transaction) layout() []field { return t.summary() }

// ListTransactionsRequest asks for a page of transactional ids.
type ListTransactionsRequest struct {
	States []string // only ids in one of these states; empty for all
	After  string   // the last id of the previous page; empty for the first page
}

// ListTransactionsResponse is a page of transactional ids, ordered by coordinator and then by id.
type ListTransactionsResponse struct {
	Transactions []Transaction
	More         bool // whether to ask for another page; the page is then not empty
}

// API returns APIListTransactions.
func (*ListTransactionsRequest) API() API { return APIListTransactions }

func (m *ListTransactionsRequest) layout() []field {
	return []field{textsField("states", &m.States, 16), textField("after", &m.After)}
}

func (m *ListTransactionsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ListTransactionsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIListTransactions.
func (*ListTransactionsResponse) API() API { return APIListTransactions }

func (m *ListTransactionsResponse) layout() []field {
	return []field{listField("transactions", &m.Transactions, maxResponseItems), boolField("more", &m.More)}
}

func (m *ListTransactionsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListTransactionsResponse) decode(r *reader) { readStruct(r, m) }

// DescribeTransactionRequest asks for the state of a transactional id.
type DescribeTransactionRequest struct{ TransactionalID string }

// DescribeTransactionResponse has the state of a transactional id.
type DescribeTransactionResponse struct{ Transaction }

// API returns APIDescribeTransaction.
func (*DescribeTransactionRequest) API() API { return APIDescribeTransaction }

func (m *DescribeTransactionRequest) layout() []field {
	return []field{textField("transactional_id", &m.TransactionalID).required()}
}

func (m *DescribeTransactionRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeTransactionRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIDescribeTransaction.
func (*DescribeTransactionResponse) API() API { return APIDescribeTransaction }

func (m *DescribeTransactionResponse) layout() []field {
	return append(m.summary(), listField("partitions", &m.Partitions, maxResponseItems))
}

func (m *DescribeTransactionResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeTransactionResponse) decode(r *reader) { readStruct(r, m) }

// AbortedTransaction identifies a transaction that an administrator has aborted.
type AbortedTransaction struct {
	ID     string
	Number int64
	// Orphan reports that the coordinator had no record of the transaction, so it was aborted in one
	// partition only.
	Orphan bool
}

func (t *AbortedTransaction) layout() []field {
	return []field{textField("transactional_id", &t.ID), intField("number", &t.Number, 0), boolField("orphan", &t.Orphan)}
}

// AbortTransactionRequest aborts the open transaction of a transactional id.
type AbortTransactionRequest struct {
	TransactionalID string
	Number          int64 // abort only the transaction with this number; 0 for any
}

// AbortTransactionResponse identifies the aborted transaction.
type AbortTransactionResponse struct{ AbortedTransaction }

// API returns APIAbortTransaction.
func (*AbortTransactionRequest) API() API { return APIAbortTransaction }

func (m *AbortTransactionRequest) layout() []field {
	return []field{textField("transactional_id", &m.TransactionalID).required(), intField("number", &m.Number, 0)}
}

func (m *AbortTransactionRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AbortTransactionRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIAbortTransaction.
func (*AbortTransactionResponse) API() API { return APIAbortTransaction }

func (m *AbortTransactionResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AbortTransactionResponse) decode(r *reader) { readStruct(r, m) }

// AbortPartitionTransactionRequest aborts the oldest open transaction of a partition, even if its
// coordinator has no record of it.
type AbortPartitionTransactionRequest struct {
	Topic     string
	TopicID   id.TopicID // 0 skips the check
	Partition int32
	Number    int64 // abort it only if it has this number; 0 for any
}

// AbortPartitionTransactionResponse identifies the aborted transaction.
type AbortPartitionTransactionResponse struct{ AbortedTransaction }

// API returns APIAbortPartitionTransaction.
func (*AbortPartitionTransactionRequest) API() API { return APIAbortPartitionTransaction }

func (m *AbortPartitionTransactionRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0).required(),
		intField("number", &m.Number, 0),
	}
}

func (m *AbortPartitionTransactionRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AbortPartitionTransactionRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIAbortPartitionTransaction.
func (*AbortPartitionTransactionResponse) API() API { return APIAbortPartitionTransaction }

func (m *AbortPartitionTransactionResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AbortPartitionTransactionResponse) decode(r *reader) { readStruct(r, m) }
