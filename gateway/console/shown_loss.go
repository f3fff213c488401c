package console

import (
	"strconv"

	"troupe/gateway/tools/loss"
)

// shownLoss binds a confirmation to the number of records that its form said it would destroy. It travels
// in hidden fields, like a preview.
type shownLoss struct {
	Records   int64
	Uncounted int
	// Grew is set if an earlier confirmation was refused. The form then offers to accept further records,
	// or a topic that takes writes could never be deleted.
	Grew bool
}

var errLossGrew = &formError{"nothing was changed, because that would now delete more than the form showed; " +
	"check the new count, and confirm again"}

// showLoss returns the fields for a form that destroys l.
func (v *visit) showLoss(l loss.Loss) shownLoss { return shownLoss{l.Records, l.Uncounted, v.lossGrew} }

// boundsLoss reports whether the submitted form allows no more than it showed.
func (v *visit) boundsLoss() bool { return v.r.PostForm.Has("records") && v.form("accept-more") == "" }

// checkLoss returns errLossGrew if l exceeds what the submitted form allows.
func (v *visit) checkLoss(l loss.Loss) error {
	records, _ := strconv.ParseInt(v.form("records"), 10, 64) // an invalid number allows none
	uncounted, _ := strconv.Atoi(v.form("uncounted"))
	if v.lossGrew = v.boundsLoss() && (l.Records > records || l.Uncounted > uncounted); v.lossGrew {
		return errLossGrew
	}
	return nil
}
