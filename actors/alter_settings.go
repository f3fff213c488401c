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
	r.askCatalog(&settingsOrder{command: c, done: done})
}

type settingsOrder struct {
	command catalog.AlterSettings
	done    completion[error]
}

func (o *settingsOrder) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *settingsOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err == nil {
		c.log.Info("settings changed", "of", o.command.String(), "set", o.command.Set, "unset", o.command.Unset)
	}
	c.reconcile()
	o.refuse(err)
}

func (o *settingsOrder) refuse(err error) { o.done.call(err) }
