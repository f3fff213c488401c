package protocol

import "troupe/partitions/id"

// PlanMovesRequest asks what moves in the cluster, what will, and what is held back. Nothing is done for it.
type PlanMovesRequest struct{}

// PlanMovesResponse lists partition reassignments as the responding broker sees them.
type PlanMovesResponse struct {
	Moving []PlannedMove // in progress
	Next   []PlannedMove // to be started automatically, in this order
	Held   []PlannedMove // rebalancing moves that are deferred while a broker is down
	Away   []id.Node     // the down brokers that Held is waiting for
}

// PlannedMove is the reassignment of one partition. From and To list the preferred leader first.
type PlannedMove struct {
	Topic     string
	TopicID   id.TopicID
	Partition int32
	Assigned  id.Offset // version of the current assignment, or of the one being applied
	From      []id.Node // for a reassignment in progress, the previous brokers as far as they are known
	To        []id.Node
	Why       string // human-readable reason
}

// API returns APIPlanMoves.
func (*PlanMovesRequest) API() API { return APIPlanMoves }

// API returns APIPlanMoves.
func (*PlanMovesResponse) API() API { return APIPlanMoves }

func (*PlanMovesRequest) encode(w *writer) { w.fields(0) }

func (*PlanMovesRequest) decode(r *reader) { r.fields(func(string) bool { return false }) }

func (m *PlanMovesResponse) encode(w *writer) {
	w.fields(4)
	for _, list := range []struct {
		key   string
		moves []PlannedMove
	}{{"moving", m.Moving}, {"next", m.Next}, {"held", m.Held}} {
		w.putList(list.key, len(list.moves))
		for i := range list.moves {
			list.moves[i].encode(w)
		}
	}
	w.putNodes("away", m.Away)
}

func (m *PlanMovesResponse) decode(r *reader) {
	*m = PlanMovesResponse{}
	r.fields(func(key string) bool {
		switch key {
		case "moving":
			m.Moving = listOf[PlannedMove](r, maxAnswers)
		case "next":
			m.Next = listOf[PlannedMove](r, maxAnswers)
		case "held":
			m.Held = listOf[PlannedMove](r, maxAnswers)
		case "away":
			r.list(maxAnswers, func(int) { m.Away = append(m.Away, r.node()) })
		default:
			return false
		}
		return true
	})
}

func (m *PlannedMove) encode(w *writer) {
	w.fields(7)
	w.putPlace(m.Topic, m.TopicID, m.Partition)
	w.putInt("assigned", int64(m.Assigned))
	w.putNodes("from", m.From)
	w.putNodes("to", m.To)
	w.putStr("why", m.Why)
}

func (m *PlannedMove) decode(r *reader) {
	*m = PlannedMove{Assigned: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "assigned":
			m.Assigned = r.offset()
		case "from":
			m.From = r.nodes()
		case "to":
			m.To = r.nodes()
		case "why":
			m.Why = r.str()
		default:
			return r.place(key, &m.Topic, &m.TopicID, &m.Partition)
		}
		return true
	})
}
