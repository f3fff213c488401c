package main

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// signalSession signals the processes of a session, including those that tests put in their own
// process groups. Without /proc, it reaches only the leader's group.
func signalSession(leader int, signal syscall.Signal) {
	groups := map[int]bool{leader: true}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat")
		// The name in parentheses is followed by the state, parent, group and session.
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) < 4 || string(fields[3]) != strconv.Itoa(leader) {
			continue
		}
		if group, _ := strconv.Atoi(string(fields[2])); group > 1 {
			groups[group] = true
		}
	}
	for group := range groups {
		_ = syscall.Kill(-group, signal) // The group may be empty by now.
	}
}

// reniceSession gives a session the priority that its command sets with nice. Linux's autogroups
// otherwise share the CPUs equally between sessions.
func reniceSession(leader int, command string) {
	var nice int
	if _, err := fmt.Sscanf(command, "nice -n %d", &nice); err == nil {
		// Without autogroups the file is missing, and nice is enough.
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", leader), []byte(strconv.Itoa(nice)), 0)
	}
}
