package metrics

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"flag"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/simulation/real"
	"troupe/simulation/testenv"
)

// recorded is the file with the brokers' metrics during `make torture`; see recording.
const recorded = "testdata/torture.json.gz"

var record = flag.Bool("record", false, "torture brokers for seven minutes, and write what they count to "+recorded)

// recording holds three brokers' values, second by second, of every metric that alerts.yml uses.
type recording struct {
	Phases []phase
	Series map[string][]float64 // by name and labels, in Prometheus's notation; absent if a broker did not respond
}

// phase lasts until the next begins.
type phase struct {
	Fault, Broker string // "": none
	From          int    // the first second
}

// absent marks a missing value. No metric of a broker is negative.
const absent = -1

// timestamp is the suffix of series that hold a time. The recording stores how many seconds ahead
// that time is, or 0 if there is none.
const timestamp = "_timestamp_seconds"

// TestRecord creates the recording, but only on request.
func TestRecord(t *testing.T) {
	if !*record {
		testenv.OnRequest(t, "-record writes "+recorded)
	}
	binary := filepath.Join(t.TempDir(), "troupe")
	if output, err := exec.Command("go", "build", "-o", binary, "troupe/cmd/troupe").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	r := &recorder{recording: recording{Series: map[string][]float64{}}, over: make(chan struct{}), wanted: map[string]bool{}}
	for _, name := range seriesName.FindAllString(text(t, alerts), -1) {
		r.wanted[name] = true
	}
	var scraping sync.WaitGroup
	scraping.Go(r.scrape)
	report, err := real.Run(t.Context(), real.Config{Seed: 1, Length: time.Minute, Binary: binary, Trace: t.Output(), Observe: r.moment})
	close(r.over)
	scraping.Wait()
	if err != nil {
		t.Fatal(err)
	}
	report.Print(t.Output())
	if report.Violation != nil {
		t.Fatal(report.Violation)
	}
	file, err := os.Create(recorded)
	if err != nil {
		t.Fatal(err)
	}
	compressed := gzip.NewWriter(file)
	for _, err := range []error{json.NewEncoder(compressed).Encode(r.recording), compressed.Close(), file.Close()} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// recorder scrapes the brokers once a second.
type recorder struct {
	wanted map[string]bool
	over   chan struct{}

	mu sync.Mutex
	recording
	brokers map[string]string // the address of each broker's metrics
	seconds int
}

// moment records the start or end of a fault.
func (r *recorder) moment(m real.Moment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.brokers = m.Metrics
	r.Phases = append(r.Phases, phase{m.Fault, m.Broker, r.seconds})
}

func (r *recorder) scrape() {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	client := http.Client{Timeout: 900 * time.Millisecond}
	for {
		select {
		case <-ticker.C:
		case <-r.over:
			return
		}
		r.mu.Lock()
		brokers := r.brokers
		r.mu.Unlock()
		if brokers == nil {
			continue
		}
		var asking sync.WaitGroup
		for name, address := range brokers {
			asking.Go(func() { r.scrapeBroker(&client, name, address) })
		}
		asking.Wait()
		r.mu.Lock()
		r.seconds++
		r.mu.Unlock()
	}
}

// scrapeBroker records one broker's metrics, or that it did not respond.
func (r *recorder) scrapeBroker(client *http.Client, name, address string) {
	values := map[string]float64{"up{job=\"troupe\",instance=\"" + name + "\"}": 0}
	if response, err := client.Get("http://" + address + "/metrics"); err == nil {
		defer response.Body.Close()
		lines := bufio.NewScanner(response.Body)
		for lines.Scan() {
			series, value, _ := strings.Cut(lines.Text(), " ")
			family, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
			if v, err := strconv.ParseFloat(value, 64); err == nil && r.wanted[family] {
				if strings.HasSuffix(family, timestamp) && v > 0 {
					v -= float64(time.Now().Unix())
				}
				values[family+"{job=\"troupe\",instance=\""+name+"\""+strings.TrimSuffix(","+labels, ",")+"}"] = v
			}
		}
		if lines.Err() == nil && response.StatusCode == http.StatusOK {
			values["up{job=\"troupe\",instance=\""+name+"\"}"] = 1
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for series, value := range values {
		for len(r.Series[series]) < r.seconds {
			r.Series[series] = append(r.Series[series], absent)
		}
		r.Series[series] = append(r.Series[series], value)
	}
}
