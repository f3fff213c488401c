package rig

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// The functions in this file read /proc, and return 0 where it does not exist.

// CPUSeconds returns the user and system time in a stat file of proc(5).
func CPUSeconds(stat []byte) float64 {
	const user, system, ticksPerSecond = 11, 12, 100 // fields after the name
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= system {
		return 0
	}
	u, _ := strconv.ParseFloat(fields[user], 64)
	s, _ := strconv.ParseFloat(fields[system], 64)
	return (u + s) / ticksPerSecond
}

func (s *Server) proc(name string) string {
	return fmt.Sprintf("/proc/%d/%s", s.PID(), name)
}

// ProcBytes returns a field of one of the server's files in /proc, in bytes. It is 0 for a dead server.
func (s *Server) ProcBytes(file, field string) (value int64) {
	text, _ := os.ReadFile(s.proc(file))
	_, rest, _ := strings.Cut(string(text), field+":")
	var unit string
	if _, _ = fmt.Sscan(rest, &value, &unit); unit == "kB" {
		value <<= 10
	}
	return value
}

// CPU returns the CPU seconds that the brokers have used.
func (c *Cluster) CPU() (seconds float64) {
	for _, b := range c.Brokers {
		stat, _ := os.ReadFile(b.proc("stat"))
		seconds += CPUSeconds(stat)
	}
	return seconds
}

// compilerThreads returns the CPU seconds of each JIT compiler thread of the brokers, by thread id.
func (c *Cluster) compilerThreads() map[int]float64 {
	threads := map[int]float64{}
	for _, b := range c.Brokers {
		paths, _ := filepath.Glob(b.proc("task/*/stat"))
		for _, path := range paths {
			stat, _ := os.ReadFile(path)
			id, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			if err == nil && bytes.Contains(stat, []byte(" CompilerThre")) {
				threads[id] = CPUSeconds(stat)
			}
		}
	}
	return threads
}

// JITCPU returns the CPU seconds that the brokers' JIT compilers have used.
func (c *Cluster) JITCPU() (total float64) {
	for _, seconds := range c.compilerThreads() {
		total += seconds
	}
	return total
}

// ReniceCompilers sets the nice value of the brokers' JIT compilers. Lowering it needs privileges;
// without them the warm-up takes longer.
func (c *Cluster) ReniceCompilers(nice int) {
	for id := range c.compilerThreads() {
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, nice)
	}
}

// ResetPeakRSS sets each broker's peak resident memory to its current resident memory. If that
// fails, PeakRSS covers the whole life of the broker, which can only overstate it.
func (c *Cluster) ResetPeakRSS() {
	for _, b := range c.Brokers {
		_ = os.WriteFile(b.proc("clear_refs"), []byte("5"), 0)
	}
}

// PeakRSS returns the highest peak resident memory among the brokers, in bytes.
func (c *Cluster) PeakRSS() (peak int64) {
	for _, b := range c.Brokers {
		peak = max(peak, b.ProcBytes("status", "VmHWM"))
	}
	return peak
}

// OwnCPU returns the CPU seconds that this process has used.
func OwnCPU() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}
