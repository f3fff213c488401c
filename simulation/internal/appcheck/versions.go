package appcheck

import "fmt"

// Unsupported records that a broker refuses a request for its API or version, which request names.
func (p *Process) Unsupported(request string) {
	c, now := p.checker, p.checker.now()
	c.unsupported = append(c.unsupported, anomaly{
		kind: UnsupportedVersion, severity: broken, at: now.at,
		message: func() string {
			return fmt.Sprintf("a broker refused %s from %s at %v; upgrade the client, or change its protocol version",
				request, p.name, now)
		},
	})
}
