package groups

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// A command is the value of one record of __groups:
//
//	+---------+------+------------------------------------------------------------+
//	| version | kind | fields, in the order of the functions below                |
//	| u8 = 1  | u8   |                                                            |
//	+---------+------+------------------------------------------------------------+
//
// An unknown version or kind comes from a newer program, and is not applied. testdata/commands.txt
// pins the bytes.

const commandVersion = 1

// commandKind identifies a command's type. Numbers are never reused.
type commandKind uint8

const (
	kindChange        commandKind = 1
	kindAssign        commandKind = 2
	kindCommit        commandKind = 3
	kindRemove        commandKind = 4
	kindRemoveOffsets commandKind = 5
	kindExpire        commandKind = 6
	kindRemoveTopics  commandKind = 7
	kindConvert       commandKind = 8
	kindCommitAny     commandKind = 9
	kindPend          commandKind = 10
	kindEnd           commandKind = 11
	kindChangeShare   commandKind = 12
	kindDiscard       commandKind = 13
	kindCopyCommits   commandKind = 14
	kindChangeRacks   commandKind = 15
	kindChangeStreams commandKind = 16
	kindShutDown      commandKind = 17
	kindSubscribe     commandKind = 18
	kindChangeAway    commandKind = 19
)

func encodeCommand(k command) []byte {
	c := codec.Writer([]byte{commandVersion, byte(k.kind())})
	k.code(c)
	return c.Written()
}

// decodeCommand returns ErrInvalidRequest for a malformed command, and partitions.ErrNewer for one
// from a newer program.
func decodeCommand(b []byte) (command, error) {
	if len(b) < 2 {
		return nil, fmt.Errorf("cannot decode command of %d bytes: %w", len(b), ErrInvalidRequest)
	}
	if b[0] == commandVersion {
		for _, k := range []command{
			new(change), new(assign), new(commit), new(remove), new(removeOffsets), new(expire), new(removeTopics), new(convert), new(commitAny),
			new(pend), new(end), &change{Kind: Share}, new(discard), new(copyCommits),
			&change{Put: []Member{{Rack: expectRack}}}, &change{Kind: Streams}, new(shutDown), new(subscribe),
			&change{Put: []Member{{Away: true}}},
		} {
			if byte(k.kind()) != b[1] {
				continue
			}
			c := codec.Reader(b[2:])
			k.code(c)
			if !c.Whole() || byte(k.kind()) != b[1] {
				return nil, fmt.Errorf("cannot decode command of kind %d (%d bytes): %w",
					b[1], len(b), ErrInvalidRequest)
			}
			return k, nil
		}
	}
	return nil, fmt.Errorf("unsupported command (version %d, kind %d): %w", b[0], b[1], partitions.ErrNewer)
}

func (k *change) kind() commandKind {
	if k.Kind == Share {
		return kindChangeShare
	}
	if hasAway(k.Put) {
		return kindChangeAway
	}
	if k.Kind == Streams {
		return kindChangeStreams
	}
	if hasRacks(k.Kind, k.Put) {
		return kindChangeRacks
	}
	return kindChange
}

func (*assign) kind() commandKind        { return kindAssign }
func (*commit) kind() commandKind        { return kindCommit }
func (*remove) kind() commandKind        { return kindRemove }
func (*removeOffsets) kind() commandKind { return kindRemoveOffsets }
func (*expire) kind() commandKind        { return kindExpire }
func (*removeTopics) kind() commandKind  { return kindRemoveTopics }
func (*convert) kind() commandKind       { return kindConvert }
func (*commitAny) kind() commandKind     { return kindCommitAny }
func (*pend) kind() commandKind          { return kindPend }
func (*end) kind() commandKind           { return kindEnd }
func (*discard) kind() commandKind       { return kindDiscard }

func (k *change) code(c *codec.Coder) {
	racks, away := k.kind() == kindChangeRacks, k.kind() == kindChangeAway
	codec.Text(c, &k.Group)
	codec.Int(c, &k.From)
	codec.Int(c, &k.Epoch)
	codec.Uint(c, &k.Kind)
	c.Bool(&k.Left)
	codec.Text(c, &k.Type)
	codec.Text(c, &k.Protocol)
	codec.Text(c, &k.Leader)
	codec.List(c, &k.Put, func(e *Member) { e.code(c) })
	codec.List(c, &k.Gone, func(e *string) { codec.Text(c, e) })
	codeRacks(c, k.Kind, k.Put)
	if racks || away {
		codeConsumerRacks(c, k.Kind, k.Put)
	}
	if k.Kind == Streams {
		codeThreads(c, k.Put)
		k.Application.code(c)
	}
	if away {
		codeAway(c, k.Put)
	}
}

func (k *convert) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.Int(c, &k.Epoch)
	codec.Uint(c, &k.Kind)
	codec.Text(c, &k.Protocol)
	codec.List(c, &k.Put, func(e *Member) { e.code(c) })
}

func (k *assign) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.Int(c, &k.Epoch)
	codec.List(c, &k.Assignments, func(e *Assigned) { codec.Text(c, &e.Member); c.Bytes(&e.Assignment) })
}

func (k *commit) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.Text(c, &k.Member)
	codec.Int(c, &k.Epoch)
	codec.List(c, &k.Offsets, func(e *Commit) { e.code(c) })
}

func (k *commitAny) code(c *codec.Coder) { (*commit)(k).code(c) }

func (k *remove) code(c *codec.Coder) { codec.Text(c, &k.Group) }

func (k *discard) code(c *codec.Coder) { codec.Text(c, &k.Group) }

func (k *removeOffsets) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.Int(c, &k.Epoch)
	codec.List(c, &k.Partitions, c.Partition)
}

func (k *expire) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.Int(c, &k.Emptied)
}

func (k *removeTopics) code(c *codec.Coder) {
	codec.List(c, &k.Topics, func(e *id.TopicID) { codec.Uint(c, e) })
}

func (k *pend) code(c *codec.Coder) {
	k.Commit.code(c)
	codec.Text(c, &k.Instance)
	c.Bool(&k.AnyPartition)
	codec.Text(c, &k.ID)
	codec.Int(c, &k.Producer)
	codec.Int(c, &k.Epoch)
	codec.Int(c, &k.Number)
}

func (k *end) code(c *codec.Coder) {
	codec.Int(c, &k.Producer)
	codec.Int(c, &k.Number)
	c.Bool(&k.Commit)
}
