package schemas

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/codec"
)

// A request is encoded in the same way between brokers and, if it is a command, in the log.
// testdata/formats.txt pins the bytes.
//
//	+---------+------------------------------------------------+
//	| kind u8 | the fields, in the order of its code method    |
//	+---------+------------------------------------------------+
//
// Numbers are varints. Strings, hashes and lists begin with their length: see package codec. A new
// kind or field needs a new kind and a feature level.
type kind byte

const (
	kindRegister kind = iota + 1
	kindImport
	kindReserveIDs
	kindDelete
	kindSetConfig
	kindSetMode
	kindGetSubject
	kindGetSchemas
	kindFindGUID
	kindListSubjects
	kindListVersions
	kindListReferrers
	kindExport
	kindUndelete
)

var newRequest = [...]func() Request{
	kindRegister:      func() Request { return new(Register) },
	kindImport:        func() Request { return new(Import) },
	kindReserveIDs:    func() Request { return new(ReserveIDs) },
	kindDelete:        func() Request { return new(Delete) },
	kindSetConfig:     func() Request { return new(SetConfig) },
	kindSetMode:       func() Request { return new(SetMode) },
	kindGetSubject:    func() Request { return new(GetSubject) },
	kindGetSchemas:    func() Request { return new(GetSchemas) },
	kindFindGUID:      func() Request { return new(FindGUID) },
	kindListSubjects:  func() Request { return new(ListSubjects) },
	kindListVersions:  func() Request { return new(ListVersions) },
	kindListReferrers: func() Request { return new(ListReferrers) },
	kindExport:        func() Request { return new(Export) },
	kindUndelete:      func() Request { return new(Undelete) },
}

func (*Register) kind() kind      { return kindRegister }
func (*Import) kind() kind        { return kindImport }
func (*ReserveIDs) kind() kind    { return kindReserveIDs }
func (*Delete) kind() kind        { return kindDelete }
func (*SetConfig) kind() kind     { return kindSetConfig }
func (*SetMode) kind() kind       { return kindSetMode }
func (*GetSubject) kind() kind    { return kindGetSubject }
func (*GetSchemas) kind() kind    { return kindGetSchemas }
func (*FindGUID) kind() kind      { return kindFindGUID }
func (*ListSubjects) kind() kind  { return kindListSubjects }
func (*ListVersions) kind() kind  { return kindListVersions }
func (*ListReferrers) kind() kind { return kindListReferrers }
func (*Export) kind() kind        { return kindExport }
func (*Undelete) kind() kind      { return kindUndelete }

// EncodeRequest encodes a request.
func EncodeRequest(req Request) []byte {
	c := codec.Writer([]byte{byte(req.kind())})
	req.code(c)
	return c.Written()
}

// DecodeRequest decodes a request, or returns partitions.ErrNewer or partitions.ErrMalformed.
func DecodeRequest(b []byte) (Request, error) {
	if len(b) > 0 && int(b[0]) >= len(newRequest) {
		return nil, fmt.Errorf("schema request kind %d is unknown: %w", b[0], partitions.ErrNewer)
	}
	if len(b) > 0 && b[0] != 0 {
		req, c := newRequest[b[0]](), codec.Reader(b[1:])
		if req.code(c); c.Whole() {
			return req, nil
		}
	}
	return nil, fmt.Errorf("cannot decode a schema request of %d bytes: %w", len(b), partitions.ErrMalformed)
}

func (r *Register) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codec.Uint(c, &r.Revision)
	codec.Int(c, &r.Version)
	r.Schema.code(c)
}

func (r *Import) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codec.Int(c, &r.Version)
	r.Schema.code(c)
	codeBool(c, &r.Deleted)
	codec.Int(c, &r.Created)
	codeBool(c, &r.AnyMode)
	codeBool(c, &r.DryRun)
}

func (r *ReserveIDs) code(c *codec.Coder) { codec.Int(c, &r.Next) }

func (r *Delete) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codec.Int(c, &r.Version)
	codeBool(c, &r.Permanent)
}

func (r *Undelete) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codec.Int(c, &r.Version)
	codec.Int(c, &r.ID)
}

func (r *SetConfig) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codec.Uint(c, &r.Revision)
	codec.Text(c, &r.Config)
	codeBool(c, &r.AnyMode)
}

func (r *SetMode) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codec.Uint(c, &r.Mode)
	codeBool(c, &r.Force)
}

func (r *GetSubject) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codeBool(c, &r.LatestOnly)
}

func (r *GetSchemas) code(c *codec.Coder) { codeIDs(c, &r.IDs) }

func (r *FindGUID) code(c *codec.Coder) { codeArray(c, r.GUID[:]) }

func (r *ListSubjects) code(c *codec.Coder) {
	codec.Text(c, &r.Prefix)
	codec.Text(c, &r.After)
}

func (r *ListVersions) code(c *codec.Coder) {
	codec.Text(c, &r.Prefix)
	codec.Int(c, &r.ID)
	codec.Text(c, &r.AfterSubject)
	codec.Int(c, &r.AfterVersion)
}

func (r *ListReferrers) code(c *codec.Coder) {
	codec.Text(c, &r.Subject)
	codec.Int(c, &r.Version)
	codeBool(c, &r.Deleted)
}

func (r *Export) code(c *codec.Coder) { codec.Uint(c, &r.Cursor) }

// EncodeResponse encodes a response without its error, in the order of Response.code.
func EncodeResponse(resp Response) []byte {
	c := codec.Writer(nil)
	resp.code(c)
	return c.Written()
}

// DecodeResponse decodes a response and gives it the error respErr, or returns
// partitions.ErrMalformed.
func DecodeResponse(_ Request, b []byte, respErr error) (Response, error) {
	resp, c := Response{Err: respErr}, codec.Reader(b)
	if resp.code(c); !c.Whole() {
		return Response{}, fmt.Errorf("cannot decode a schema response of %d bytes: %w", len(b), partitions.ErrMalformed)
	}
	return resp, nil
}

func (r *Response) code(c *codec.Coder) {
	codec.Uint(c, &r.Revision)
	r.Settings.code(c)
	r.Global.code(c)
	codec.Int(c, &r.NextID)
	codec.Uint(c, &r.Purged)
	codec.List(c, &r.Subjects, func(s *Subject) {
		codec.Text(c, &s.Name)
		s.Settings.code(c)
		codec.Int(c, &s.Live)
		codec.Int(c, &s.Deleted)
	})
	previous := ""
	codec.List(c, &r.Versions, func(v *Version) {
		v.code(c, previous)
		previous = v.Subject
	})
	codec.List(c, &r.Schemas, func(s *Schema) { s.code(c) })
	codeIDs(c, &r.IDs)
	codeBool(c, &r.More)
	codec.Uint(c, &r.Cursor)
}

// code codes a version. A subject that equals the previous version's is written as "".
func (v *Version) code(c *codec.Coder, previous string) {
	name := v.Subject
	if name == previous {
		name = ""
	}
	if codec.Text(c, &name); c.Reading() {
		if name == previous {
			c.Refuse()
		}
		if v.Subject = name; name == "" {
			v.Subject = previous
		}
	}
	codec.Int(c, &v.Number)
	codec.Int(c, &v.ID)
	codeArray(c, v.Hash[:])
	codeBool(c, &v.Deleted)
	codec.Int(c, &v.Created)
}

func (s *Schema) code(c *codec.Coder) {
	codec.Int(c, &s.ID)
	codeArray(c, s.GUID[:])
	codeArray(c, s.Hash[:])
	codec.Text(c, &s.Type)
	codec.Text(c, &s.Text)
	codec.List(c, &s.References, func(r *Reference) {
		codec.Text(c, &r.Name)
		codec.Text(c, &r.Subject)
		codec.Int(c, &r.Version)
		codec.Int(c, &r.ID)
	})
	codec.Text(c, &s.Metadata)
	codec.Text(c, &s.RuleSet)
}

func (s *Settings) code(c *codec.Coder) {
	codec.Text(c, &s.Config)
	if codec.Uint(c, &s.Mode); c.Reading() && s.Mode > ModeImport {
		c.Refuse()
	}
}

func codeIDs(c *codec.Coder, ids *[]ID) { codec.List(c, ids, func(n *ID) { codec.Int(c, n) }) }

// codeBool does not assign to v while encoding, because the request's sender may be reading it.
func codeBool(c *codec.Coder, v *bool) {
	b := *v
	if c.Bool(&b); c.Reading() {
		*v = b
	}
}

// codeArray codes the bytes of a hash or GUID.
func codeArray(c *codec.Coder, array []byte) {
	b := array
	if c.Bytes(&b); !c.Reading() {
		return
	}
	if len(b) != len(array) {
		c.Refuse()
	}
	copy(array, b)
}
