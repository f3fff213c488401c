package broker

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestContentionIsSampledUntilTheLastRequestEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rates []int
		p := &contentionProfile{name: "mutex", rate: 7, setRate: func(n int) { rates = append(rates, n) }}
		began := time.Now()
		var requests sync.WaitGroup
		for _, target := range []string{"/?seconds=5", "/"} {
			requests.Go(func() {
				w := httptest.NewRecorder()
				if p.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil)); w.Code != http.StatusOK {
					t.Errorf("%s: %d %s", target, w.Code, w.Body)
				}
			})
		}
		requests.Wait()
		if took := time.Since(began); took != 30*time.Second || !slices.Equal(rates, []int{7, 7, 7, 0}) {
			t.Errorf("rates %v in %v", rates, took)
		}
	})
}
