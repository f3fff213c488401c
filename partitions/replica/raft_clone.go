package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/runtime/protoiface"
)

// Raft calls proto.Clone on every proposal, which would allocate and copy each batch once more. A
// proposal's data is immutable, so the clone can share it. This file replaces the function with
// which protobuf merges entries by one that does that. Raft still sees the data, so its flow
// control counts the real sizes.
//
// Only entries that point to sharesData are affected, and other users of Raft in the process are
// not. If protobuf stops calling the function, the data is copied, and TestProposalIsCopiedOnce
// fails.

// sharesData is the Type of a proposal whose clone shares its data. Its address is the mark.
var sharesData = pb.EntryNormal

func init() {
	methods := new(pb.Entry).ProtoReflect().ProtoMethods()
	if methods == nil || methods.Merge == nil {
		return
	}
	merge := methods.Merge
	methods.Merge = func(in protoiface.MergeInput) protoiface.MergeOutput {
		from, _ := in.Source.Interface().(*pb.Entry)
		to, _ := in.Destination.Interface().(*pb.Entry)
		if from == nil || to == nil || from.Type != &sharesData {
			return merge(in)
		}
		to.Data = from.Data // a proposal has nothing else, and the default type is EntryNormal
		return protoiface.MergeOutput{Flags: protoiface.MergeComplete}
	}
}
