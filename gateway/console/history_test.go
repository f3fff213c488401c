package console

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"
)

func sums(h *history, match func(seriesKey) bool) string {
	points, _ := h.sum(match)
	var values []float64
	for _, p := range points {
		values = append(values, p.value)
	}
	return fmt.Sprint(values)
}

func everySeries(seriesKey) bool { return true }

func TestHistory(t *testing.T) {
	var h history
	a, b, now := seriesKey{topic: "a"}, seriesKey{topic: "b"}, time.Unix(0, 0)
	expect := func(match func(seriesKey) bool, want string) {
		t.Helper()
		if got := sums(&h, match); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	h.add(now, map[seriesKey]float64{a: 1}, true)
	h.add(now, map[seriesKey]float64{a: 2, b: 10}, true)
	h.add(now, map[seriesKey]float64{a: 3}, false)
	h.add(now, map[seriesKey]float64{a: 4, b: 20}, true)
	expect(everySeries, "[1 12 NaN 24]")
	expect(func(k seriesKey) bool { return k == b }, "[10 NaN 20]")
	h.add(now, map[seriesKey]float64{a: 5}, true)
	expect(everySeries, "[1 2 3 4 5]")

	for i := range 2 * maxSamples {
		h.add(now, map[seriesKey]float64{a: float64(i)}, true)
	}
	points, _ := h.sum(everySeries)
	if len(points) != maxSamples || points[0].value != maxSamples || h.latest(a) != 2*maxSamples-1 {
		t.Errorf("%d samples from %v to %d", len(points), points[0].value, h.latest(a))
	}
}

func TestHistoryIsBounded(t *testing.T) {
	var h history
	many := func(prefix string, n int) map[seriesKey]float64 {
		values := map[seriesKey]float64{}
		for i := range n {
			values[seriesKey{topic: prefix + strconv.Itoa(i)}] = 1
		}
		return values
	}
	for _, prefix := range []string{"a", "b", "c"} {
		if !h.add(time.Now(), many(prefix, maxSeries-1), false) || len(h.series) > maxSeries {
			t.Fatalf("%d series", len(h.series))
		}
	}
	if h.add(time.Now(), many("a", maxSeries+1), true) || len(h.series) > 0 || !newChart("", "", &h, everySeries).OverLimit {
		t.Errorf("beyond the limit there are %d series", len(h.series))
	}
	h.add(time.Now(), many("a", 1), true)
	if newChart("", "", &h, everySeries).OverLimit {
		t.Error("the history does not recover")
	}
}

func TestChart(t *testing.T) {
	var h history
	for i, value := range []float64{0, 500, math.NaN(), 950} {
		h.add(time.Unix(int64(10*i), 0), map[seriesKey]float64{{}: value}, true)
	}
	c := newChart("Lag", "records", &h, everySeries)
	if want := "M0.0 100.0h0L200.0 50.0M600.0 5.0h0"; c.Path != want || c.Top != 1000 {
		t.Errorf("path %s up to %d, want %s up to 1000", c.Path, c.Top, want)
	}
	var page strings.Builder
	must(t, templates.ExecuteTemplate(&page, "chart", c))
	for _, want := range []string{
		`aria-label="Lag from 00:00:00 to 00:00:30 UTC: between 0 and 950 records"`, `00:00:20</th><td class="n">unknown`,
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("no %s in\n%s", want, &page)
		}
	}
	for n, want := range map[int64]int64{0: 2, 3: 4, 20: 20, 21: 40, 101: 120, 2176: 4000, 15000: 16000} {
		if got := axisTop(n); got != want {
			t.Errorf("axisTop(%d) = %d, want %d", n, got, want)
		}
	}
}
