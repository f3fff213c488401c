package certwatch

import (
	"crypto/x509"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func day(n int) time.Time { return time.Date(2026, 1, 1+n, 0, 0, 0, 0, time.UTC) }

func certificate(subject, issuer string, until int) *x509.Certificate {
	return &x509.Certificate{RawSubject: []byte(subject), RawIssuer: []byte(issuer), NotAfter: day(until)}
}

func TestWarningsPrecedeTheProblem(t *testing.T) {
	type list = []*x509.Certificate
	ca := func(name string, until int) *x509.Certificate { return certificate(name, name, until) }
	leaf := certificate("leaf", "a", 90)
	for name, c := range map[string]struct {
		chain, authorities list
		problem            string // the file that is named from day 30 on
	}{
		"the leaf":             {list{certificate("leaf", "a", 30)}, list{ca("a", 90)}, "chain.pem"},
		"an intermediate":      {list{leaf, certificate("a", "b", 30)}, list{ca("b", 90)}, "chain.pem"},
		"the CA of the chain":  {list{leaf, certificate("a", "b", 90)}, list{ca("c", 90), ca("b", 30)}, "ca.pem"},
		"a renewed CA":         {list{leaf}, list{ca("a", 5), ca("a", 30), ca("b", 5)}, "ca.pem"},
		"the last of some CAs": {nil, list{ca("a", -1), ca("b", 5), ca("b", 30)}, "ca.pem"},
		"one of two CAs":       {nil, list{ca("a", 90), ca("b", 30)}, ""},
	} {
		var w Watch
		var text strings.Builder
		log := slog.New(slog.NewTextHandler(&text, nil))
		s := Source{Use: "peer", Chain: c.chain, Authorities: c.authorities, ChainFile: "chain.pem", AuthoritiesFile: "ca.pem"}
		for now := day(0); now.Before(day(30)); now = now.Add(time.Hour) {
			w.Set(s)
			if ends := w.Review(now, log); !ends["peer"].Equal(day(30)) || len(w.Problems()) > 0 {
				t.Fatalf("%s, at %v: ends %v, problems %q", name, now, ends, w.Problems())
			}
		}
		w.Review(day(30), log)
		warnings, problem := strings.Count(text.String(), "expires soon"), strings.Join(w.Problems(), "")
		if warnings != 14 || !strings.Contains(problem, c.problem) || c.problem == "" && problem != "" {
			t.Errorf("%s: %d warnings, then the problem %q", name, warnings, problem)
		}
		s.Chain, s.Authorities = list{leaf}, list{ca("a", 90)}
		w.Set(s)
		if w.Review(day(30), log); len(w.Problems()) > 0 {
			t.Errorf("%s, replaced: %q", name, w.Problems())
		}
	}
}
