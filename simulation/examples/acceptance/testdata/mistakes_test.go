package mistakes

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"troupe/simulation/simtest"
)

func TestOrdinary(t *testing.T) {}

func TestQuoting(t *testing.T) {
	t.Run(`it's "a+b" $HOME`, func(t *testing.T) {
		simtest.Run(t, "brokers 1", func(*simtest.Sim) error { return errors.New("always fails") })
	})
}

// publish makes a text part of the run's history.
func publish(s *simtest.Sim, text string) error {
	s.Go("publisher", func(p *simtest.Process) { p.Effect(text, func() {}) })
	s.Sleep(time.Second)
	return nil
}

func TestProcessID(t *testing.T) {
	simtest.Run(t, "brokers 1", func(s *simtest.Sim) error { return publish(s, fmt.Sprint(os.Getpid())) })
}

// Libraries keep such values from their initialization on.
var started, instance, reader = time.Now().UnixNano(), cryptorand.Text(), cryptorand.Reader

// TestRuntime depends on everything that the overlay makes deterministic.
func TestRuntime(t *testing.T) {
	simtest.Run(t, "brokers 1", func(s *simtest.Sim) error {
		history, keys := []int{rand.Int()}, map[int]bool{}
		ready := make(chan int)
		close(ready)
		var mu sync.Mutex
		var all sync.WaitGroup
		for n := range 50 {
			keys[n] = true
			select {
			case <-ready:
				history = append(history, n)
			case <-ready:
			}
		}
		for n := range keys {
			all.Go(func() {
				time.Sleep(time.Second) // timers that expire together
				mu.Lock()
				defer mu.Unlock()
				time.Sleep(time.Millisecond) // time passes while the others wait for the mutex
				history = append(history, n)
			})
		}
		all.Wait()
		done := make(chan int, 1)
		go func() { done <- 0 }()
		for len(done) == 0 { // it never blocks
			select {
			case <-ready:
			case <-ready:
			}
		}
		id := make([]byte, 16)
		reader.Read(id)
		return publish(s, fmt.Sprint(history, started, instance, id))
	})
}

// TestFatal ends the program from a service's goroutine: after a fault, or without one.
func TestFatal(t *testing.T) {
	for _, fault := range []string{"crash", "stop", "isolate"} {
		for name, end := range map[string]func(){"exit": func() { os.Exit(1) }, "panic": func() { panic("canceled") }} {
			t.Run(fault+"-"+name, func(t *testing.T) {
				simtest.Run(t, "1s "+fault+" app for 2s", func(s *simtest.Sim) error {
					s.Allow("idle")
					s.Service("app", func(*simtest.Process) {
						go func() { time.Sleep(2 * time.Second); end() }()
						select {}
					})
					s.Faults(3 * time.Second)
					return nil
				})
			})
		}
	}
}

// TestSpins holds a FIFO open in each of its processes, and never ends.
func TestSpins(t *testing.T) {
	fifo, err := os.OpenFile(os.Getenv("FIFO"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer fifo.Close()
	simtest.Run(t, "brokers 1", func(*simtest.Sim) error {
		fmt.Fprintln(fifo, "spinning")
		for {
		}
	})
}
