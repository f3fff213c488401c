package simregistry

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"troupe/simulation/simtest"
)

func TestSchemasSurviveFaults(t *testing.T) {
	for seed := range uint64(3) {
		var ids []int
		r := simtest.Once(t, simtest.Config{Seed: seed + 1, Scenario: "brokers 3"}, func(s *simtest.Sim) error {
			url, done := Start(s), make(chan error, 1)
			s.Go("app", func(p *simtest.Process) {
				c, _ := sr.NewClient(sr.URLs(url), sr.HTTPClient(p.HTTPClient()), sr.BasicAuth("any", "login"))
				for ; len(ids) < 8 && p.Context().Err() == nil; time.Sleep(time.Second) {
					schema := sr.Schema{Schema: fmt.Sprintf(`{"type":"fixed","name":"f","size":%d}`, len(ids)+1)}
					if created, err := c.CreateSchema(p.Context(), fmt.Sprint("s", len(ids)), schema); err == nil {
						ids = append(ids, created.ID)
					}
				}
				_, err := c.CreateSchema(p.Context(), "s0", sr.Schema{Schema: `"string"`})
				done <- err
			})
			s.Faults(7 * time.Second)
			if err, _ := (<-done).(*sr.ResponseError); err == nil || err.StatusCode != 409 {
				return fmt.Errorf("an incompatible schema got %v", err)
			}
			return nil
		})
		if r.Err != nil || !slices.Equal(ids, []int{1, 2, 3, 4, 5, 6, 7, 8}) {
			t.Errorf("IDs %v: %v\n%s", ids, r.Err, r.Scenario)
		}
	}
}
