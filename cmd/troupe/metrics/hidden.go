package metrics

import (
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"troupe/partitions/catalog"
)

// maxScrapes limits concurrent scrapes, because each queries every partition.
const maxScrapes = 4

// resourceLabels are the labels whose values are names that an ACL can deny.
var resourceLabels = map[string]catalog.ResourceType{
	"topic": catalog.ResourceTopic, "group": catalog.ResourceGroup, "queue": catalog.ResourceGroup,
	"transactional_id": catalog.ResourceTransactionalID,
}

// HandlerWithout serves the metrics in the text format of Prometheus. It omits the series that name a
// resource that is hidden from the request.
func (m *Metrics) HandlerWithout(hidden func(*http.Request, catalog.ResourceType, string) bool) http.Handler {
	scrapes := make(chan struct{}, maxScrapes)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case scrapes <- struct{}{}:
			defer func() { <-scrapes }()
		default:
			http.Error(w, "503: too many scrapes are in progress; retry later", http.StatusServiceUnavailable)
			return
		}
		namesHidden := func(label *dto.LabelPair) bool {
			of, named := resourceLabels[label.GetName()]
			return named && label.GetValue() != "" && hidden(r, of, label.GetValue())
		}
		gather := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
			families, err := m.registry.Gather()
			for _, f := range families {
				f.Metric = slices.DeleteFunc(f.Metric, func(s *dto.Metric) bool { return slices.ContainsFunc(s.Label, namesHidden) })
			}
			return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 }), err
		})
		promhttp.HandlerFor(gather, promhttp.HandlerOpts{}).ServeHTTP(w, r)
	})
}
