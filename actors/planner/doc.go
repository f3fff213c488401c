// Package planner decides where a cluster's replicas belong, and which catalog commands move them
// there.
//
// The broker that leads the catalog calls it in rounds, and proposes the commands that it returns.
//
// It has no actor, clock, lock or goroutine. Every decision follows from an Input, so the catalog's
// next leader continues the same plan. A broker gets replicas only if gossip shows it alive and a
// link reaches it.
//
// Start reading at planner.go, where Planner.Next lists the steps by priority. input.go has the
// planner's input, and place_topic.go places new topics. rearrange.go turns the result of placement
// into commands, with the sizes in usage.go, and slots.go limits how many run. cancel.go and
// redirect.go end moves that cannot finish. disk_full.go and level.go track conditions that must last
// before they count. basis.go skips the work while nothing changes. preview.go shows the plan to
// operators, and room.go tells them what does not fit.
package planner
