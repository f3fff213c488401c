package groups

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/codec"
)

// Between brokers, a request or a response is one byte for its kind, followed by its fields in the
// order of its code method. Brokers know these messages from the feature level that introduced
// groups. A response's own error is sent separately: see EncodeAnswer.

// kind identifies the type of a request or a response.
type kind uint8

// The kinds. Numbers are never reused.
const (
	kindClassicJoin         kind = 1
	kindClassicSync         kind = 2
	kindClassicBeat         kind = 3
	kindBeat                kind = 4
	kindLeave               kind = 5
	kindCommitOffsets       kind = 6
	kindFetchOffsets        kind = 7
	kindDescribe            kind = 8
	kindList                kind = 9
	kindDelete              kind = 10
	kindDeleteOffsets       kind = 11
	kindCommitInTransaction kind = 12
	kindEndTransaction      kind = 13
	kindFetchReportPending  kind = 14
	kindFetchIgnorePending  kind = 15
	kindShareBeat           kind = 16
	kindCopyOffsets         kind = 17
	kindBeatWithRack        kind = 18
	kindStreamsBeat         kind = 19
	// This needs feature level catalog.SafeDefaults.
	kindFetchSubscriptions kind = 20

	kindDone            kind = 32
	kindClassicJoined   kind = 33
	kindClassicSynced   kind = 34
	kindBeaten          kind = 35
	kindLeft            kind = 36
	kindCommitted       kind = 37
	kindFetched         kind = 38
	kindDescribed       kind = 39
	kindListed          kind = 40
	kindFetchedUnstable kind = 41 // only for kindFetchReportPending
	kindOffsetsCopied   kind = 42
	kindDescribedRacks  kind = 43 // only after a kindBeatWithRack
	kindStreamsBeaten   kind = 44
	kindSubscriptions   kind = 45
	kindDescribedAway   kind = 46 // only from feature level catalog.SafeDefaults on
)

// EncodeRequest returns the bytes of a request.
func EncodeRequest(q Request) []byte {
	c := codec.Writer([]byte{byte(q.kind())})
	q.code(c)
	return c.Written()
}

// DecodeRequest decodes what EncodeRequest wrote. It returns partitions.ErrMalformed for anything
// else.
func DecodeRequest(b []byte) (Request, error) {
	for _, q := range []Request{
		new(ClassicJoin), new(ClassicSync), new(ClassicBeat), new(Beat), new(Leave), new(CommitOffsets),
		new(FetchOffsets), new(Describe), new(List), new(Delete), new(DeleteOffsets),
		new(CommitInTransaction), new(EndTransaction), new(ShareBeat), new(CopyOffsets),
		&FetchOffsets{Pending: ReportPending}, &FetchOffsets{Pending: IgnorePending}, &Beat{Rack: expectRack},
		new(StreamsBeat), new(FetchSubscriptions),
	} {
		if len(b) > 0 && kind(b[0]) == q.kind() {
			return q, decodeFields(q, b)
		}
	}
	return nil, fmt.Errorf("groups: missing or unknown request: %w", partitions.ErrMalformed)
}

// EncodeAnswer returns the bytes of a response, without the error that Refused returns.
func EncodeAnswer(a Answer) []byte {
	c := codec.Writer([]byte{byte(a.kind())})
	a.code(c)
	return c.Written()
}

// DecodeAnswer decodes the response to q, and sets its error to respErr. It returns
// partitions.ErrMalformed for invalid bytes.
func DecodeAnswer(q Request, b []byte, respErr error) (Answer, error) {
	a := q.Refuse(respErr)
	if fetched, is := a.(*Fetched); is && len(b) > 0 && kind(b[0]) == kindFetchedUnstable {
		return a, decodeFields(unstableFetched{fetched}, b)
	}
	if described, is := a.(*Described); is && len(b) > 0 && kind(b[0]) == kindDescribedRacks {
		described.Group.Members = []Member{{Rack: expectRack}}
	}
	if described, is := a.(*Described); is && len(b) > 0 && kind(b[0]) == kindDescribedAway {
		described.Group.Members = []Member{{Away: true}}
	}
	if len(b) == 0 || kind(b[0]) != a.kind() {
		return nil, fmt.Errorf("groups: the response does not match a request of kind %d: %w",
			q.kind(), partitions.ErrMalformed)
	}
	return a, decodeFields(a, b)
}

// coded is a request or a response.
type coded interface {
	kind() kind
	code(c *codec.Coder)
}

// decodeFields decodes the fields of a message, which must use all of b and suit its kind.
func decodeFields(m coded, b []byte) error {
	c := codec.Reader(b[1:])
	m.code(c)
	if !c.Whole() || m.kind() != kind(b[0]) {
		return fmt.Errorf("groups: cannot decode message of kind %d: %w", b[0], partitions.ErrMalformed)
	}
	return nil
}

// codeError codes the error of one item in a response as its index in errorCodes, which is 0 for
// nil. The error's text is lost.
func codeError(c *codec.Coder, e *error) {
	if !c.Reading() {
		number := errorCode(*e)
		codec.Uint(c, &number)
		return
	}
	var number uint8
	codec.Uint(c, &number)
	if int(number) >= len(errorCodes) {
		c.Refuse()
		return
	}
	*e = errorCodes[number]
}
