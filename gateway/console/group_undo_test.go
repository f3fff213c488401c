package console

import (
	"net/http"
	"testing"

	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

func TestGroupChangesShowTheirUndo(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 2))
	c := b.Client(t)
	produceTo(t, c, "jobs", 0, 10)
	_, err := c.SetGroupOffsets(t.Context(), "g", map[string]map[int32]id.Offset{"jobs": {0: 4}})
	must(t, err)
	at := serveConsole(t, b).URL
	shown := hiddenFields(t, http.MethodPost, at+"/group/reset?name=g", "to=end")
	expectPost(t, at+"/group/reset?name=g", "to=end&typed=g"+shown, nil, 200,
		"group reset g --offsets jobs@t16:0=4,1=0 --broker")
	expectPost(t, at+"/group/delete?name=g", "typed=g&undo=show", nil, 200,
		"group reset g --offsets others=start,jobs@t16:0=10,1=0 --broker")
}
