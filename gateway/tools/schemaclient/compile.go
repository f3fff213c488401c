package schemaclient

import (
	"context"
	"fmt"

	"troupe/gateway/schema"
)

// compiler loads the references of one schema.
type compiler struct {
	client *Client
	loaded map[SubjectVersion]*schema.Source // nil while a version is being loaded
	bytes  int                               // of all texts
}

// compile parses a schema with its references, and returns the size of their texts.
func (c *Client) compile(ctx context.Context, s *Schema) (parsed *schema.Schema, bytes int, err error) {
	k := &compiler{client: c, loaded: map[SubjectVersion]*schema.Source{}}
	source, err := k.source(ctx, s)
	if err == nil {
		parsed, err = schema.ParseStored(*source)
	}
	return parsed, k.bytes, err
}

func (k *compiler) source(ctx context.Context, s *Schema) (*schema.Source, error) {
	k.bytes += len(s.Text)
	source := &schema.Source{Type: schema.Type(s.Type), Text: s.Text}
	for _, r := range s.References {
		referenced, err := k.load(ctx, SubjectVersion{r.Subject, r.Version})
		if err != nil {
			return nil, err
		}
		source.References = append(source.References, schema.Reference{Name: r.Name, Source: referenced})
	}
	return source, nil
}

func (k *compiler) load(ctx context.Context, name SubjectVersion) (*schema.Source, error) {
	switch source, seen := k.loaded[name]; {
	case source != nil:
		return source, nil
	case seen:
		return nil, fmt.Errorf("subject %q version %d references itself: %w", name.Subject, name.Version, schema.ErrInvalid)
	case len(k.loaded) >= schema.MaxReferences || k.bytes > schema.MaxTotalBytes:
		return nil, fmt.Errorf("the schema has more than %d references or %d bytes: %w", schema.MaxReferences,
			schema.MaxTotalBytes, schema.ErrLimit)
	}
	k.loaded[name] = nil
	v, err := k.client.Version(ctx, name.Subject, name.Version, true)
	if err != nil {
		return nil, fmt.Errorf("reference to subject %q version %d: %w", name.Subject, name.Version, err)
	}
	source, err := k.source(ctx, &v.Schema)
	k.loaded[name] = source
	return source, err
}

// Parse parses a registered schema, and loads its references to do so.
func (c *Client) Parse(ctx context.Context, s *Schema) (*schema.Schema, error) {
	parsed, _, err := c.compile(ctx, s)
	return parsed, err
}
