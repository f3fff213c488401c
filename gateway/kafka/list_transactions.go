package kafka

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// transientStates are states that Kafka has and Troupe does not. As filters they match nothing.
var transientStates = []string{"Dead", "PrepareEpochFence"}

// transactionListing is a ListTransactions request in progress.
type transactionListing struct {
	*call
	req     *kmsg.ListTransactionsRequest
	resp    *kmsg.ListTransactionsResponse
	seen    exchange.CatalogView
	states  []transactions.State
	pattern *regexp.Regexp // nil matches every id
}

var listTransactionsAPI = api{
	key: 66, name: "ListTransactions", minVersion: 0, maxVersion: 2, flexible: 0,
	shape:    []field{values(text), values(fixed(8)), fixed(8).From(1), text.From(2)},
	needs:    access.Needs{Transaction: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).listTransactions),
}

// listTransactions lists the transactional ids that this broker coordinates, or all of them in
// single-address mode. Clients ask every broker and concatenate the responses.
func (s *Session) listTransactions(c *call, r *kmsg.ListTransactionsRequest) {
	l := &transactionListing{call: c, req: r, resp: r.ResponseKind().(*kmsg.ListTransactionsResponse)}
	if !c.hold.Try(groups.PatternMemory(orEmpty(r.TransactionalIDPattern))) {
		l.finish(errNoMemory)
		return
	}
	if err := l.parseFilters(); err != nil {
		c.code(err)
		l.resp.ErrorCode, l.resp.UnknownStateFilters = codeInvalidPattern, nil
		c.reply(l.resp)
		return
	}
	// The topic and the ACLs may have been created through another broker a moment ago.
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		l.seen = seen
		if seen.Topics.At(transactions.TopicID) == nil || len(r.StateFilters) > 0 && len(l.states) == 0 {
			l.finish(seen.Doubt)
			return
		}
		l.findPartitions()
	})
}

func (l *transactionListing) parseFilters() (err error) {
	slices.Sort(l.req.ProducerIDFilters)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(l.req.StateFilters))) {
		if state, ok := transactions.ParseState(name); ok {
			l.states = append(l.states, state)
		} else if !slices.Contains(transientStates, name) {
			l.resp.UnknownStateFilters = append(l.resp.UnknownStateFilters, name)
		}
	}
	pattern := orEmpty(l.req.TransactionalIDPattern)
	if pattern == "" {
		return nil
	}
	if err := groups.CheckPattern(pattern); err != nil {
		return err
	}
	if l.pattern, err = regexp.Compile(pattern); err == nil {
		l.pattern.Longest() // so that a match of the whole id is found if there is one
	}
	return err
}

// findPartitions selects the partitions that this broker lists. It first has every leader confirm
// that it leads, which updates the broker's routes. With an outdated route, two brokers could both
// list a partition, or each leave it to the other.
func (l *transactionListing) findPartitions() {
	s, errs := l.session, make([]error, transactions.Partitions)
	all := exchange.NewGather(len(errs), func() {
		var own []int32
		view := s.numbers.Look(s.cfg.Broker)
		for number := range transactions.Partitions {
			if s.lists(id.Partition{Topic: transactions.TopicID, Number: number}, view) {
				own = append(own, number)
			}
		}
		if err := cmp.Or(errs...); err != nil {
			l.finish(err)
			return
		}
		l.listPage(own, "")
	})
	latest := partitions.ListOffsets{At: partitions.OffsetLatest}
	for number := range transactions.Partitions {
		p := id.Partition{Topic: transactions.TopicID, Number: number}
		s.cfg.Broker.ListOffsets(p, latest, func(a partitions.OffsetAnswer) {
			errs[number] = a.Err
			all.Done()
		})
	}
}

// listPage lists the ids above after in the first of the partitions, and then the rest. Only one page
// is in memory at a time.
func (l *transactionListing) listPage(numbers []int32, after string) {
	if len(numbers) == 0 {
		l.finish(nil)
		return
	}
	cfg := &l.session.cfg
	q := &transactions.List{Number: numbers[0], States: l.states, After: after}
	cfg.Broker.Transact(q, func(a transactions.Answer) {
		cfg.Run(func() {
			page := a.(*transactions.Listed)
			switch err := cmp.Or(page.Err, l.add(page.Transactions)); {
			case err != nil:
				l.finish(err)
			case page.More && len(page.Transactions) > 0:
				l.listPage(numbers, page.Transactions[len(page.Transactions)-1].ID)
			default:
				l.listPage(numbers[1:], "")
			}
		})
	})
}

// add adds the transactions that pass the filters to the response.
func (l *transactionListing) add(page []transactions.Transaction) error {
	now := l.session.cfg.Broker.Now().Time
	for i := range page {
		t := &page[i]
		if !l.matches(t, now) || l.seen.Identity.CheckTransaction(l.seen.Security, l.seen.Needs, t.ID) != nil {
			continue
		}
		if !l.hold.Try(transactionBytes + 2*len(t.ID)) {
			return errNoMemory
		}
		l.resp.TransactionStates = append(l.resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
			TransactionalID: t.ID, ProducerID: int64(t.Producer), TransactionState: t.State.String(),
		})
	}
	return nil
}

func (l *transactionListing) matches(t *transactions.Transaction, now id.Timestamp) bool {
	if filter := l.req.ProducerIDFilters; len(filter) > 0 {
		if _, found := slices.BinarySearch(filter, int64(t.Producer)); !found {
			return false
		}
	}
	// As in Kafka, an id without a transaction has started at -1 and passes this filter.
	if millis := l.req.DurationFilterMillis; millis >= 0 && int64(now-t.Started) <= millis {
		return false
	}
	return l.pattern == nil || l.pattern.FindString(t.ID) == t.ID
}

// finish responds. Every error gets the only code on which Java's admin client retries this
// request.
func (l *transactionListing) finish(err error) {
	if err != nil {
		l.code(err)
		l.resp.ErrorCode, l.resp.TransactionStates = codeCoordinatorLoading, nil
	}
	l.reply(l.resp)
}
