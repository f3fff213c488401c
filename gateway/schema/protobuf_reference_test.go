package schema

import (
	"slices"
	"testing"
)

// TestMisnamedProtobufReference uses types from references that do not have their import's name.
func TestMisnamedProtobufReference(t *testing.T) {
	const head = proto3 + `package shop.orders; import "common/money.proto"; `
	const order, record = head + `message Order { Money m = 1; }`, `{"m":{"cents":"7"}}`
	wrapper := reference(Protobuf, "order", order, moneyProto)
	public := reference(Protobuf, "all.proto", proto3+`import public "common/money.proto";`, moneyProto)
	for _, c := range []struct {
		text, record string
		reference    Reference
	}{
		{order, record, moneyProto},
		{head + `message M { .shop.Money m = 1; }`, record, moneyProto},
		{head + `message M { map<string, shop.Money> all = 1; }`, `{"all":` + record + `}`, moneyProto},
		{head + `message M {} service S { rpc Pay(Money) returns (M); }`, `{}`, moneyProto},
		{proto3 + `import "o.proto"; message M { shop.orders.Order o = 1; }`, `{"o":` + record + `}`, wrapper},
		{proto3 + `import "all.proto"; message M { shop.Money m = 1; }`, record, public},
	} {
		s := mustParse(t, Protobuf, c.text, c.reference)
		if again := mustParse(t, Protobuf, s.Text(), c.reference).Text(); again != s.Text() {
			t.Errorf("the stored text changes from\n%s\nto\n%s", s.Text(), again)
		}
		// Clients load a descriptor's imports by the names of the references.
		imports := descriptorOf(t, s).Dependency
		if !slices.Contains(imports, c.reference.Name) || slices.Contains(imports, "common/money.proto") {
			t.Errorf("%s imports %q", c.text, imports)
		}
		payload, err := s.Encode(nil, []byte(c.record), "")
		if got, _ := s.Decode(payload); err != nil || string(got) != c.record {
			t.Errorf("%s: got %s and %v, want %s", c.text, got, err, c.record)
		}
	}
	twin := reference(Protobuf, "twin.proto", proto3+`package shop; message Money { string text = 1; }`)
	_, err := Parse(Source{Type: Protobuf, Text: order, References: []Reference{moneyProto, twin}})
	wantError(t, err, `"money.proto" and "twin.proto" both declare Money`)
	_, err = Parse(Source{Type: Protobuf, Text: head + `message M { Coin c = 1; }`, References: []Reference{moneyProto}})
	wantError(t, err, "no such import")
}
