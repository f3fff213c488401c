package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// certificateUses are the values of the label use.
var certificateUses = [...]string{"peer", "listener_chain", "client_ca", "oidc_ca", "object_store_ca"}

func (m *Metrics) registerCertificateExpiry() {
	m.certificateExpiry = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "troupe_cmd_certificate_end_timestamp_seconds",
		Help: "Next expiry among the certificates and CAs configured for each use, as a Unix timestamp. The value " +
			"is 0 if there are none.",
	}, []string{"use"})
	m.SetCertificateExpiry(nil)
	m.registry.MustRegister(m.certificateExpiry)
}

// SetCertificateExpiry takes the next expiry for each use that has certificates.
func (m *Metrics) SetCertificateExpiry(ends map[string]time.Time) {
	for _, use := range certificateUses {
		m.certificateExpiry.WithLabelValues(use).Set(float64(max(0, ends[use].Unix())))
	}
}
