package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/quotatext"
	"troupe/partitions/catalog"
)

// quotasPage lists the client quotas.
type quotasPage struct {
	Rows   []quotaRow
	More   int
	Alters bool // the user may change quotas
	At     string
	Form   quotaRow
}

// quotaRow is an entity with its quotas, as a table row or as the fields of a form.
type quotaRow struct {
	protocol.QuotaEntity
	Fields []quotaField
	Words  string       // the entity in a command
	Edited []quotaField // what the row's form has submitted in vain, or nil
}

type quotaField struct{ Name, Label, Value string }

var quotaLabels = [catalog.QuotaKinds]string{
	catalog.ProducerByteRate: "Produce (bytes/s)", catalog.ConsumerByteRate: "Consume (bytes/s)",
	catalog.RequestPercentage: "Requests (% of a CPU)", catalog.ControllerMutationRate: "Partition changes/s",
}

func newQuotaRow(e protocol.QuotaEntity, value func(name string) string) quotaRow {
	row, words := quotaRow{QuotaEntity: e}, quotatext.EntityWords(e)
	for k := range catalog.QuotaKinds {
		row.Fields = append(row.Fields, quotaField{k.String(), quotaLabels[k], value(k.String())})
	}
	for i := range words {
		words[i] = shell(words[i])
	}
	row.Words = strings.Join(words, " ")
	return row
}

// Basis is a fingerprint of the quotas that a row's form replaces.
func (r quotaRow) Basis() string { return fingerprint(fmt.Appendf(nil, "%q", r.Fields)) }

var blankQuotaForm = newQuotaRow(protocol.QuotaEntity{}, func(string) string { return "" })

func (v *visit) quotas() error { return v.listQuotas(blankQuotaForm, nil) }

// quotaRows returns the first maxListed entities, and the number of the others.
func (v *visit) quotaRows() (rows []quotaRow, more int, err error) {
	listed := new(protocol.ListQuotasResponse)
	if err := v.request(v.r.Context(), &protocol.ListQuotasRequest{}, listed); err != nil {
		return nil, 0, err
	}
	for _, q := range listed.Quotas[:min(len(listed.Quotas), maxListed)] {
		rows = append(rows, newQuotaRow(q.Entity, func(name string) string { return quotatext.FormatValue(name, q.Values[name]) }))
	}
	return rows, len(listed.Quotas) - len(rows), nil
}

// listQuotas shows the page. edited is a row's form that was rejected, or nil.
func (v *visit) listQuotas(form quotaRow, edited *quotaRow) (err error) {
	p := &quotasPage{
		At: v.brokerFlag(), Form: form, Alters: v.identity.MayCluster(v.broker.Catalog().Security, catalog.OperationAlterConfigs),
	}
	if p.Rows, p.More, err = v.quotaRows(); err != nil {
		return err
	}
	for i := range p.Rows {
		if edited != nil && p.Rows[i].QuotaEntity == edited.QuotaEntity {
			p.Rows[i].Edited = edited.Fields
		}
	}
	return v.show("quotas", &pageData{Title: "Quotas", Section: "quotas", Command: "quota list", Data: p})
}

// alterQuotas handles the forms of the page. An empty field keeps its quota, except in a table row's
// form, whose actions are "replace" and "delete".
func (v *visit) alterQuotas() error {
	action, name := v.form("action"), v.r.PostFormValue // a row's names must stay exactly as they are
	if action == "" {
		name = v.form
	}
	form := newQuotaRow(protocol.QuotaEntity{
		User: name("user"), DefaultUser: v.form("default_user") != "",
		ClientID: name("client_id"), DefaultClientID: v.form("default_client_id") != "",
	}, v.form)
	if err := v.checkQuotaBasis(form.QuotaEntity); err != nil {
		return v.redisplay(err, v.quotas)
	}
	change, err := quotaChange(form, action)
	if err != nil {
		err = &formError{err.Error()}
	} else {
		request := &protocol.AlterQuotasRequest{Changes: []protocol.QuotaChange{change}}
		err = v.request(v.r.Context(), request, new(protocol.AlterQuotasResponse))
	}
	switch {
	case err == nil:
		return v.redirect("/quotas?done=quotas-changed")
	case action == "":
		return v.redisplay(err, func() error { return v.listQuotas(form, nil) })
	}
	return v.redisplay(err, func() error { return v.listQuotas(blankQuotaForm, &form) })
}

// checkQuotaBasis returns an error if a row's form has shown other quotas than the entity has now.
func (v *visit) checkQuotaBasis(e protocol.QuotaEntity) error {
	shown := v.confirmedPreview()
	if shown == nil {
		return nil
	}
	rows, _, err := v.quotaRows()
	if err != nil || slices.ContainsFunc(rows, func(r quotaRow) bool { return r.QuotaEntity == e && r.Basis() == shown.Basis }) {
		return err
	}
	return &formError{"nothing was changed, because these quotas have changed after you opened the page; edit them again"}
}

func quotaChange(form quotaRow, action string) (protocol.QuotaChange, error) {
	change := protocol.QuotaChange{Entity: form.QuotaEntity, Set: map[string]float64{}}
	var invalid error
	for _, f := range form.Fields {
		switch {
		case action == "delete" || action == "replace" && f.Value == "":
			change.Unset = append(change.Unset, f.Name)
		case f.Value != "":
			value, err := quotatext.ParseValue(f.Name, f.Value)
			change.Set[f.Name], invalid = value, cmp.Or(invalid, err)
		}
	}
	if len(change.Set)+len(change.Unset) == 0 {
		invalid = &formError{"enter at least one quota"}
	}
	return change, cmp.Or(quotatext.ValidateEntity(change.Entity), invalid)
}
