// Package simregistry runs Troupe's schema registry in a run of package simtest. It is separate so that other
// tests do not depend on the parsers for Avro, Protobuf and JSON Schema.
//
//	url := simregistry.Start(s)
//	s.Service("billing", func(p *simtest.Process) {
//		schemas, err := sr.NewClient(sr.URLs(url), sr.HTTPClient(p.HTTPClient()))
//		...
//	})
package simregistry
