package real

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"

	"troupe/gateway/client"
	"troupe/partitions/id"
)

// txnState is what its client knows about a transaction.
type txnState string

const (
	txnOpen      txnState = "open"    // no commit was requested yet
	txnUnknown   txnState = "unknown" // a commit was requested, and has no definite result
	txnCommitted txnState = "committed"
	txnAborted   txnState = "aborted"
	txnAbandoned txnState = "abandoned" // its client was closed without ending it
)

// txn is one transaction of a writer or of a member of a copying group.
type txn struct {
	Number int // its index in txnHistory.txns
	Client string
	Group  string `json:",omitempty"` // of a copier
	State  txnState
	Writes []*txnWrite
}

type topicPartition struct {
	Topic     string
	Partition int32
}

// txnWrite is one record of a transaction.
type txnWrite struct {
	topicPartition
	Number int       // its index in txnHistory.writes, and the record's value
	Key    string    // in the compacted topic, only one writer uses a key
	Source int       // the number of the write that a copier copied
	Offset id.Offset // where it was first read, or NoOffset

	txn     *txn
	readers uint8 // bit n is set if reader n has read it
}

func (w *txnWrite) value() []byte { return strconv.AppendInt(nil, int64(w.Number), 10) }

func (w *txnWrite) String() string {
	return fmt.Sprintf("write %d to %s/%d (transaction %d of %s, %s)",
		w.Number, w.Topic, w.Partition, w.txn.Number, w.txn.Client, w.txn.State)
}

// txnReader identifies a consumer. All of them read committed records only.
type txnReader uint8

const (
	nativeTail  txnReader = iota // follows all topics from their start
	kafkaTail                    // likewise
	otherReader                  // any that rewinds or reads only some partitions
	finalReader                  // reads all topics after the last transaction has ended
)

func (r txnReader) String() string {
	return [...]string{"the native reader", "the Kafka reader", "a consumer", "the final reader"}[r]
}

func (w *txnWrite) readBy(r txnReader) bool { return w.readers&(1<<r) != 0 }

// txnHistory records transactions and reads, and checks them. No check depends on timing. It is
// safe for concurrent use.
type txnHistory struct {
	violate func(invariant, evidence string)

	mu      sync.Mutex
	txns    []*txn
	writes  []*txnWrite
	reached [kafkaTail + 1]map[topicPartition]id.Offset // the highest offset that a tail has read
}

func newTxnHistory(violate func(invariant, evidence string)) *txnHistory {
	return &txnHistory{violate: violate, reached: [...]map[topicPartition]id.Offset{{}, {}}}
}

// begin records a transaction before any of its writes is sent.
func (h *txnHistory) begin(name, group string, writes []*txnWrite) *txn {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := &txn{Number: len(h.txns), Client: name, Group: group, State: txnOpen, Writes: writes}
	h.txns = append(h.txns, t)
	for _, w := range writes {
		w.Number, w.Offset, w.txn = len(h.writes), client.NoOffset, t
		h.writes = append(h.writes, w)
	}
	return t
}

// set records a new state. A client must set txnUnknown before it requests the commit.
func (h *txnHistory) set(t *txn, state txnState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t.State = state
	for _, w := range t.Writes {
		if w.readers != 0 && state == txnAborted {
			h.violate("aborted-read", fmt.Sprintf("%v was read at offset %d, but its transaction was later aborted",
				w, w.Offset))
		}
	}
}

// txnRecord is a record as either client library returns it.
type txnRecord struct {
	topicPartition
	offset     id.Offset
	key, value []byte
}

// read checks a record and returns the number of its write.
func (h *txnHistory) read(reader txnReader, r txnRecord) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n, err := strconv.Atoi(string(r.value))
	if err != nil || n < 0 || n >= len(h.writes) ||
		h.writes[n].topicPartition != r.topicPartition || h.writes[n].Key != string(r.key) {
		h.violate("unwritten-read", fmt.Sprintf("%v read key %q and value %q at offset %d of %s/%d, which no client wrote there",
			reader, r.key, r.value, r.offset, r.Topic, r.Partition))
		return -1
	}
	w := h.writes[n]
	switch state := w.txn.State; {
	case state == txnOpen:
		h.violate("open-read", fmt.Sprintf("%v read %v at offset %d while the transaction was open", reader, w, r.offset))
	case state == txnAborted || state == txnAbandoned:
		h.violate("aborted-read", fmt.Sprintf("%v read %v at offset %d, but the transaction did not commit", reader, w, r.offset))
	case w.readers != 0 && w.Offset != r.offset:
		h.violate("duplicate-write", fmt.Sprintf("%v was read at offsets %d and %d", w, w.Offset, r.offset))
	}
	w.Offset = r.offset
	w.readers |= 1 << reader
	if reader <= kafkaTail {
		h.reached[reader][r.topicPartition] = max(h.reached[reader][r.topicPartition], r.offset)
	}
	return n
}

// tookEffect reports whether the commit was acknowledged or any of the records was read.
func (t *txn) tookEffect() bool {
	for _, w := range t.Writes {
		if w.readers != 0 {
			return true
		}
	}
	return t.State == txnCommitted
}

// checkFinal checks the history after finalReader has read everything.
func (h *txnHistory) checkFinal() {
	h.mu.Lock()
	defer h.mu.Unlock()
	newest := map[string]int{} // by key, the last write that remains in the compacted topic
	for _, w := range h.writes {
		if w.Topic == txnTableTopic && w.readBy(finalReader) {
			newest[w.Key] = w.Number
		}
	}
	for _, t := range h.txns {
		if !t.tookEffect() {
			continue
		}
		for _, w := range t.Writes {
			switch {
			case w.readBy(finalReader):
				h.checkTails(w)
			case w.Topic == txnTableTopic && newest[w.Key] > w.Number: // removed by compaction
			case t.State == txnCommitted || w.readers != 0:
				h.violate("lost-commit", fmt.Sprintf("%v is missing at the end of the run", w))
			default:
				h.violate("torn-transaction", fmt.Sprintf("%v is missing, but other records of the transaction were read", w))
			}
		}
	}
	if invariant, evidence := h.copyFault(); invariant != "" {
		h.violate(invariant, evidence)
	}
}

// checkTails checks that no tail has passed a committed write without reading it.
func (h *txnHistory) checkTails(w *txnWrite) {
	for _, reader := range []txnReader{nativeTail, kafkaTail} {
		if reached := h.reached[reader][w.topicPartition]; reached > w.Offset && !w.readBy(reader) {
			h.violate("skipped-commit", fmt.Sprintf("%v reached offset %d without reading %v at offset %d",
				reader, reached, w, w.Offset))
		}
	}
}

// checkCopies returns a violated invariant and its evidence, unless each group has copied each
// source record exactly once.
func (h *txnHistory) checkCopies() (invariant, evidence string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.copyFault()
}

func (h *txnHistory) copyFault() (invariant, evidence string) {
	for _, group := range copyGroups {
		copies := map[int]*txnWrite{}
		for _, t := range h.txns {
			if t.Group != group || !t.tookEffect() {
				continue
			}
			for _, w := range t.Writes {
				if first := copies[w.Source]; first != nil {
					return "duplicate-copy", fmt.Sprintf("%v and %v are both copies of write %d", first, w, w.Source)
				}
				copies[w.Source] = w
			}
		}
		for _, w := range h.writes {
			if w.Topic == txnSourceTopic && w.readers != 0 && copies[w.Number] == nil {
				return "missing-copy", fmt.Sprintf("group %s has not copied %v at offset %d to its output topic", group, w, w.Offset)
			}
		}
	}
	return "", ""
}

// count adds the history's totals to a report.
func (h *txnHistory) count(report *Transactions) {
	h.mu.Lock()
	defer h.mu.Unlock()
	states := map[txnState]int{}
	for _, t := range h.txns {
		states[t.State]++
	}
	report.Committed, report.Aborted = states[txnCommitted], states[txnAborted]
	report.Abandoned, report.Unknown = states[txnAbandoned], states[txnUnknown]
	for _, w := range h.writes {
		switch {
		case w.Topic == txnCopyTopic && w.readBy(finalReader):
			report.Copies++
		case w.readBy(finalReader):
			report.Records++
		case w.Topic == txnTableTopic && w.txn.tookEffect():
			report.Compacted++
		}
	}
}

// txnHistoryName is the file that holds the transactions after a failed run.
const txnHistoryName = "transaction-history.jsonl"

// save writes the history as JSON, one transaction per line.
func (h *txnHistory) save(path string) (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	buffer := bufio.NewWriter(file)
	encoder := json.NewEncoder(buffer)
	for _, t := range h.txns {
		err = errors.Join(err, encoder.Encode(t))
	}
	return errors.Join(err, buffer.Flush())
}
