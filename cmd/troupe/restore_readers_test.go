package main

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestRestoreGivesATopicNoNewReaders(t *testing.T) {
	at, dir := "--broker="+troupetest.Start(t, troupetest.WithTopic("pay", 1)).Addr(), t.TempDir()
	restore := "restore " + dir + " --topic pay"
	runCases(t, at, []commandCase{
		{"acl allow bob read topic:tmp-*", cli.ExitOK, ""},
		{"backup " + dir, cli.ExitOK, ""},
		{restore + " --as tmp-pay", cli.ExitFailed, `may let User:bob read topic "tmp-pay"`},
		{restore + " --as old-pay", cli.ExitOK, ""},
		{"topic delete pay", cli.ExitOK, ""},
		{"acl allow eve read topic:pay", cli.ExitOK, ""},
		{restore, cli.ExitFailed, "may let User:eve read"},
		{restore + " --accept-new-readers", cli.ExitOK, ""},
	})
}

func TestCopyIsNotOpenedToClientsWithoutALogin(t *testing.T) {
	testenv.Long(t)
	source, dir := troupetest.Start(t, troupetest.WithTopic("pay", 1), troupetest.WithTopic("hr", 1)), t.TempDir()
	runCases(t, "--broker="+source.Addr(), []commandCase{
		{"acl allow bob read topic:pay", cli.ExitOK, ""},
		{"backup " + dir, cli.ExitOK, ""},
	})
	migrate := "migrate run --topic hr --until-caught-up --from " + source.KafkaAddr()
	runCases(t, "--broker="+consoleBroker(t).Gateway, []commandCase{
		{"restore " + dir + " --topic pay", cli.ExitFailed, "without a login"},
		{migrate, cli.ExitIncomplete, "without a login"},
		{"restore " + dir + " --topic pay --accept-new-readers", cli.ExitOK, ""},
		{migrate + " --accept-new-readers", cli.ExitOK, ""},
	})
}

func TestRestoreChecksTheQueuesThatATopicJoins(t *testing.T) {
	source, dir := troupetest.Start(t, troupetest.WithTopic("pay", 1), troupetest.WithTopic("later", 1)), t.TempDir()
	runCases(t, "--broker="+source.Addr(), []commandCase{
		{"queue create charge --topic pay --dead-letters failed", cli.ExitOK, ""},
		{"queue create mail --topic later --scheduled", cli.ExitOK, ""},
		{"backup " + dir, cli.ExitOK, ""},
	})
	restore := "restore " + dir + " --topic "
	runCases(t, "--broker="+troupetest.Start(t, troupetest.WithTopic("now", 1)).Addr(), []commandCase{
		{"queue create mail --topic now", cli.ExitOK, ""},
		{restore + "later --dry-run", cli.ExitFailed, "before they are due"},
		{"acl allow support read topic:fail*", cli.ExitOK, ""},
		{restore + "pay", cli.ExitFailed, "may let User:support read them"},
		{restore + "pay --accept-new-readers", cli.ExitOK, ""},
		{"queue describe charge", cli.ExitOK, "copy.shared.topics"},
	})
}

func TestRestoreKeepsDeadLettersWaiting(t *testing.T) {
	dir := t.TempDir()
	runCases(t, "--broker="+troupetest.Start(t, troupetest.WithTopic("hr", 1)).Addr(), []commandCase{
		{"queue create q --topic hr --dead-letters failed", cli.ExitOK, ""},
		{"acl allow support read topic:fail*", cli.ExitOK, ""},
		{"backup " + dir, cli.ExitOK, ""},
	})
	runCases(t, "--broker="+troupetest.Start(t).Addr(), []commandCase{{"restore " + dir, cli.ExitOK, "will wait"}})
}

func TestQueueShowsAndForgetsItsDeletedTopics(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("kept", 1), troupetest.WithTopic("gone", 1), troupetest.WithTopic("back", 1))
	dir, later := t.TempDir(), t.TempDir()
	runCases(t, "--broker="+b.Addr(), []commandCase{
		{"backup " + dir + " --topic back", cli.ExitOK, ""},
		{"queue create q --topic kept,gone,back --dead-letters dead", cli.ExitOK, ""},
		{"acl allow oncall read topic:dead", cli.ExitOK, ""},
		{"topic delete kept", cli.ExitOK, ""},
		{"topic create kept", cli.ExitOK, ""},
		{"topic delete gone", cli.ExitOK, ""},
		{"topic delete back", cli.ExitOK, ""},
		{"restore " + dir + " --topic back --accept-new-readers", cli.ExitOK, ""},
		{"queue list", cli.ExitOK, "misses a topic"},
		{"queue describe q", cli.ExitOK, "will read the deleted topic gone"},
		{"queue create timed --topic back --scheduled", cli.ExitFailed, "before they are due"},
		{"backup " + later, cli.ExitOK, ""},
		{"queue delete q --topic gone,back", cli.ExitOK, "whose position goes too"},
		{"topic create gone", cli.ExitOK, ""},
		{"queue describe q", cli.ExitOK, "queue q reads topic kept:"},
		{"queue create timed --topic back --scheduled", cli.ExitOK, ""},
	})
	runCases(t, "--broker="+troupetest.Start(t).Addr(), []commandCase{
		{"restore " + later + " --topic back", cli.ExitOK, ""},
		{"queue describe q", cli.ExitOK, "holds but does not read topic back"},
	})
}
