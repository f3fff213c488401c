package actors

import "troupe/partitions/catalog"

// AlterSettings proposes other settings for the cluster, a broker or a group. It completes when this
// broker's Catalog shows them and its partitions have been configured with them.
//
// Errors: catalog.ErrInvalidSetting, catalog.ErrLevel, and those of a produce to the catalog's
// partition.
func (r *Router) AlterSettings(c catalog.AlterSettings, done func(error)) {
	// A released broker would stop at a command that it cannot decode.
	if state := r.Catalog(); state.Level < catalog.KafkaParity {
		done(r.plannerInput(state).Below("cluster, broker and group settings need", catalog.KafkaParity))
		return
	}
	r.submitToCatalog(&settingsRequest{command: c, done: done})
}

type settingsRequest struct {
	command catalog.AlterSettings
	done    completion[error]
}

func (o *settingsRequest) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *settingsRequest) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err == nil {
		c.log.Info("settings changed", "of", o.command.String(), "set", o.command.Set, "unset", o.command.Unset)
	}
	c.reconcile()
	o.reject(err)
}

func (o *settingsRequest) reject(err error) { o.done.call(err) }
