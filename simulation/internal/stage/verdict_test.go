package stage

import (
	"strings"
	"testing"
	"time"

	"troupe/simulation"
)

func TestBrokerBugComesBeforeTheApplicationsFailure(t *testing.T) {
	scenario, err := simulation.ParseHostedScenario("settings", "")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(Config{Scenario: scenario, RealTime: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.Post(func() {
		s.Fail(Failed(CheckTest, "an order is missing"))
		panic("a broker's step failed")
	})
	s.Sleep(time.Hour) // returns at the failure
	f, _ := s.Verdict(true)
	if f == nil || f.Check != CheckBroker || !strings.Contains(f.Message, "bug in Troupe") ||
		!strings.Contains(f.Message, "a broker's step failed") {
		t.Errorf("got %v", f)
	}
}
