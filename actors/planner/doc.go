// Package planner decides where a cluster's replicas are to live, and which commands for the catalog bring that about. The broker that leads the
// catalog asks it round by round, and proposes the commands that it returns.
//
// It only decides: it has no actor, clock, lock or goroutine. Everything follows from an Input, so the next broker to lead the catalog continues the
// same plan. Only brokers that gossip shows alive and a link reaches are given replicas.
//
// Start reading at planner.go, where Planner.Next lists the steps by urgency. input.go is what the planner knows, and places new topics. cancel.go
// takes moves back. drain_moves.go finds targets while brokers are away. disk_full.go and level.go hold conditions that must last before they count.
// basis.go spares the work while nothing changes. preview.go shows the plan to operators.
package planner
