// Package launch configures and starts Troupe and Apache Kafka brokers as child processes, for all
// programs under cmd.
//
// A [Broker] holds one broker's directory and addresses, and a [System] turns it into a command.
// [Start] runs any command. On Linux, the kernel kills the child if this process dies.
package launch
