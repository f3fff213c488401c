package protocol

// The parts of a DescribeGroupResponse that only a streams group (group.protocol=streams) has.

// StreamsGroup describes a Kafka Streams application.
type StreamsGroup struct {
	Inputs   []string // the source and repartition topics that it reads, sorted; they need not exist
	Statuses []StreamsStatus
}

// StreamsStatus is a reason why an application does not run.
type StreamsStatus struct {
	// Code is "missing source topics", "wrong partition counts", "missing internal topics", "shutdown"
	// or "assignment delayed".
	Code   string
	Detail string // for people
}

// StreamsMember describes one stream thread.
type StreamsMember struct {
	Process         string // the instance of the application
	Endpoint        string // host:port for interactive queries, or empty
	Active, Standby []StreamsTasks
}

// StreamsTasks lists tasks of one subtopology.
type StreamsTasks struct {
	Subtopology string
	Partitions  []int32 // sorted
}

func (g *StreamsGroup) layout() []field {
	return []field{textsField("inputs", &g.Inputs, maxResponseItems), listField("statuses", &g.Statuses, maxResponseItems)}
}

func (s *StreamsStatus) layout() []field {
	return []field{textField("code", &s.Code), textField("detail", &s.Detail)}
}

func (m *StreamsMember) layout() []field {
	return []field{
		textField("process", &m.Process), textField("endpoint", &m.Endpoint),
		listField("active", &m.Active, maxResponseItems), listField("standby", &m.Standby, maxResponseItems),
	}
}

func (t *StreamsTasks) layout() []field {
	return []field{textField("subtopology", &t.Subtopology), numbersField("partitions", &t.Partitions)}
}
