//go:build !linux

package workload

import "time"

func sleepUntil(t time.Time) { time.Sleep(time.Until(t)) }
