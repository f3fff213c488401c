package results

import (
	"encoding/xml"
	"path/filepath"
	"strings"
	"testing"
)

// writes returns one-second runs of 100-byte records at the given rates, using one core.
func writes(rates ...int64) (runs []Sample) {
	for _, rate := range rates {
		runs = append(runs, Sample{Records: rate, Bytes: 100 * rate, Seconds: 1, BrokerCPU: 1})
	}
	return runs
}

func series(name string, brokers int, troupe, kafka []Sample) Series {
	return Series{Workload: name, Brokers: brokers, Rounds: map[string][]Sample{Troupe: troupe, Kafka: kafka},
		Disk: []Disk{{BytesPerSecond: 300e6, FsyncP50: 0.1, FsyncP99: 1}}}
}

func TestVerdicts(t *testing.T) {
	latency := func(p50, p99 float64) []Sample { return []Sample{{Seconds: 1, P50: p50, P99: p99}} }
	memory := func(mib int64) []Sample { return []Sample{{Seconds: 1, PeakRSS: mib << 20}} }
	cold, limited := series("single-6", 1, writes(100, 600, 900), writes(50, 1000, 400)), series("read-100", 1, writes(950), writes(1000))
	cold.Cold, limited.Rounds[Ceiling] = true, []Sample{{Records: 1000, Seconds: 1}}
	exceeded := series("read-100", 1, writes(950), writes(1000))
	exceeded.Rounds[Ceiling] = []Sample{{Records: 800, Seconds: 1}}
	for _, c := range []struct {
		name   string
		series Series
		want   []string
	}{
		{"the quotient of the medians", series("single-6", 1, writes(100, 600, 900), writes(50, 1000, 400)),
			[]string{"| 600 | 400 | 1.50 | goal |", "| 1,670 | 2,500 | 1.50 | met |"}},
		{"the best round of a cold Kafka", cold, []string{"| 600 | 1,000 † | 0.60 |", "| 1,670 | 1,000 † | 0.60 |"}},
		{"the client is the limit", limited, []string{"| 950 | 1,000 | 0.95 | 1,000 | met (95 % of the client's ceiling) |"}},
		{"Kafka exceeds the ceiling", exceeded, []string{"| 950 | 1,000 | 0.95 | 800 | **missed**"}},
		{"one replica leaves the disk idle", series("write-100", 1, writes(1e6), writes(2e6)),
			[]string{"| 1.00 M | 2.00 M | 0.50 | **missed** (33 % of disk) |", "| 1.00 | 0.500 | 0.50 | **missed** |"}},
		{"three replicas fill it", series("write-100", 3, writes(1e6), writes(2e6)), []string{"| 0.50 | met (100 % of disk) |"}},
		{"half the CPU", series("single-6", 1, writes(2000), writes(1000)), []string{"| 500 | 1,000 | 2.00 | goal |"}},
		{"reads have a CPU target too", series("read-100", 1, writes(1100), writes(1000)),
			[]string{"| 1,100 | 1,000 | 1.10 | met |", "| 909 | 1,000 | 1.10 | met |"}},
		{"each percentile has its own fsync", series("latency-6", 1, latency(1.3, 6.9), latency(1, 5)),
			[]string{"p50 | 1.30 | 1.00 | 0.77 | **missed** |", "p99 | 6.90 | 5.00 | 0.72 | met |"}},
		{"lower latency", series("latency-6", 1, latency(0.9, 7.1), latency(1, 5)),
			[]string{"| 1.11 | goal |", "| 0.70 | **missed** |"}},
		{"little memory", series("memory", 1, memory(384), nil), []string{"| 384 | goal |"}},
		{"more memory", series("memory", 1, memory(767), nil), []string{"| 767 | met |"}},
		{"too much memory", series("memory", 1, memory(768), nil), []string{"| 768 | **missed** |"}},
		{"no verdict without Kafka", series("write-100", 1, writes(1000), nil), []string{"| write 100 B | 1,000 |  |"}},
	} {
		table := (&Report{Series: []Series{c.series}}).Table()
		for _, want := range c.want {
			if !strings.Contains(table, want) {
				t.Errorf("%s: the table lacks %q:\n%s", c.name, want, table)
			}
		}
	}
}

func TestLoadMergesPartialRuns(t *testing.T) {
	var paths []string
	for _, all := range [][]Series{
		{series("write-1k", 3, writes(10), writes(10)), series("write-100", 3, writes(1), writes(1))},
		{series("write-100", 1, writes(400), writes(200))},
		{series("write-100", 3, writes(120), writes(100))},
	} {
		paths = append(paths, filepath.Join(t.TempDir(), "kafka.json"))
		if err := (&Report{Series: all}).Save(paths[len(paths)-1]); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Load(paths...)
	if err != nil {
		t.Fatal(err)
	}
	want := "| write 100 B | 400 | 200 | 2.00 | goal | 120 | 100 | 1.20 | met |\n" +
		"| write 1 KiB |  |  |  |  | 10.0 | 10.0 | 1.00 | met |\n"
	if table := r.Table(); !strings.Contains(table, want) {
		t.Errorf("the table lacks\n%sin\n%s", want, table)
	}
}

func TestChart(t *testing.T) {
	r := &Report{Series: []Series{series("write-100", 1, writes(100), writes(200)), series("write-100", 3, writes(400), writes(200))}}
	var svg struct {
		Rects []struct {
			X     string `xml:"x,attr"`
			Width string `xml:"width,attr"`
			Fill  string `xml:"fill,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal([]byte(r.Chart()), &svg); err != nil {
		t.Fatal(err)
	}
	// After the background and the legend: one step left of 1× in the first panel, and one step
	// right of it in the second.
	var got []string
	for _, bar := range svg.Rects[3:5] {
		got = append(got, bar.X, bar.Width, bar.Fill)
	}
	if want := "390.0 50.0 " + worseColor + " 760.0 50.0 " + betterColor; strings.Join(got, " ") != want {
		t.Errorf("bars are %v, want %s", got, want)
	}
	if chart := (&Report{Series: []Series{series("write-100", 1, writes(1), nil)}}).Chart(); chart != "" {
		t.Errorf("got a chart without Kafka:\n%s", chart)
	}
}
