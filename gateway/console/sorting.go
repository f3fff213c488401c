package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// defaultSortTime limits how long a list measures its rows in order to sort them. The remaining
// rows come last.
const defaultSortTime = 5 * time.Second

// listOrder is the filter and the sort order of a list. The order is by name, or by a numeric
// column with the largest value first.
type listOrder struct {
	Path, Filter string
	By           string // a column; "" for the name
	Unmeasured   int    // rows that could not be sorted, because their value is unknown
}

// sortHeading is a column heading that links to the list sorted by that column.
type sortHeading struct {
	Label, Link string
	Numeric     bool
	Direction   string // the value of aria-sort; "" unless the list is sorted by this column
}

// readOrder returns the order in the URL of a list that can be sorted by the keys of columns.
func readOrder[Row any](address *url.URL, path string, columns map[string]func(*Row) int64) *listOrder {
	query := address.Query()
	o := &listOrder{Path: path, Filter: query.Get("q")}
	if by := query.Get("sort"); columns[by] != nil {
		o.By = by
	}
	return o
}

// Heading returns the heading of a column. It has no link if o is nil.
func (o *listOrder) Heading(label, column string) sortHeading {
	h := sortHeading{Label: label, Numeric: column != ""}
	if o == nil {
		return h
	}
	h.Link = o.link(column, 0)
	switch {
	case o.By != column:
	case h.Numeric:
		h.Direction = "descending"
	default:
		h.Direction = "ascending"
	}
	return h
}

// link returns the URL of the list sorted by column, starting at row from.
func (o *listOrder) link(column string, from int) string {
	query := url.Values{}
	if o.Filter != "" {
		query.Set("q", o.Filter)
	}
	if column != "" {
		query.Set("sort", column)
	}
	if from > 0 {
		query.Set("from", strconv.Itoa(from))
	}
	return (&url.URL{Path: o.Path, RawQuery: query.Encode()}).String()
}

// sortRows sorts rows by value, largest first, and counts those whose value is unknown (negative).
func sortRows[Row any](rows []Row, value func(*Row) int64) (unknown int) {
	slices.SortStableFunc(rows, func(a, b Row) int { return cmp.Compare(value(&b), value(&a)) })
	for i := range rows {
		if value(&rows[i]) < 0 {
			unknown++
		}
	}
	return unknown
}

// measured returns a column's value for sortRows.
func measured(known bool, value int64) int64 {
	if !known {
		return -1
	}
	return max(value, 0)
}

// pager is the position of a page in a list.
type pager struct {
	From, Through, Matching int
	Previous, Further       string // URLs
}

// paginate returns the page of rows that the URL selects.
func paginate[Row any](rows []Row, perPage int, o *listOrder, address *url.URL) ([]Row, pager) {
	from, _ := strconv.Atoi(address.Query().Get("from"))
	from = max(0, min(from, len(rows)-1))
	p := pager{From: from + 1, Through: min(from+perPage, len(rows)), Matching: len(rows)}
	if from > 0 {
		p.Previous = o.link(o.By, max(0, from-perPage))
	}
	if p.Through < len(rows) {
		p.Further = o.link(o.By, p.Through)
	}
	return rows[from:p.Through], p
}
