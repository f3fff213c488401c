package actors

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/schemas"
)

// reqSchemas is the number of requests to the schema registry's coordinator.
const reqSchemas = 48

// Schemas sends a request to the schema registry's coordinator. The first write creates its topic.
//
// A response's error is one of package schemas or one of a produce.
func (r *Router) Schemas(req schemas.Request, done func(schemas.Response)) {
	if err := schemas.CheckRequest(req); err != nil {
		done(req.Refuse(err))
		return
	}
	schemaKind.send(r, req, done)
}

var schemaKind = coordinatorKind[schemas.Request, schemas.Response]{
	coordinatorTopic: coordinatorTopic{
		topic: schemas.TopicID, name: schemas.TopicName, partitions: 1,
		settingsFor:     func(l *Limits) map[string]string { return l.Schemas.TopicSettings() },
		newStateMachine: func(*Limits) partitions.StateMachine { return schemas.NewStateMachine() },

		featureTitle: "schemas", coordinatorTitle: "schema registry coordinator", topicTitle: "schema registry topic",
	},
	newCoordinator: func(machine partitions.StateMachine, l Limits) coordinator[schemas.Request, schemas.Response] {
		return schemaCoordinator{schemas.NewCoordinator(machine.(*schemas.StateMachine), l.Schemas)}
	},

	number:         reqSchemas,
	encodeRequest:  schemas.EncodeRequest,
	decodeRequest:  schemas.DecodeRequest,
	encodeResponse: schemas.EncodeResponse,
	decodeResponse: schemas.DecodeResponse,

	reads:                schemas.Reads,
	writes:               isSchemaWrite,
	ordered:              func(schemas.Request) bool { return false }, // revisions order them
	fenced:               isSchemaWrite,
	maxWait:              func(schemas.Request, *Limits) time.Duration { return 0 },
	createsTopic:         isSchemaWrite,
	responseWithoutTopic: func(req schemas.Request) schemas.Response { return schemas.NewStateMachine().Read(req) },
}

func isSchemaWrite(req schemas.Request) bool { return !schemas.Reads(req) }

// schemaCoordinator adapts the coordinator of package schemas to its host.
type schemaCoordinator struct{ *schemas.Coordinator }

func (c schemaCoordinator) flush(host coordinatorHost[schemas.Request, schemas.Response]) bool {
	out := c.Outbox()
	for _, proposal := range out.Proposals {
		host.propose(proposal.Number, proposal.Batch, false)
	}
	for _, reply := range out.Replies {
		host.respond(reply.Request, reply.Response)
	}
	return len(out.Proposals)+len(out.Replies) > 0
}

func (schemaCoordinator) report(Meter) {}

func (schemaCoordinator) describe(*partitions.Status) {}
