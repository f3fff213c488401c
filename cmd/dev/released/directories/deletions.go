package main

// fillWithDeletions is fillWithFeatures on a cluster with a protected topic, deleted ones, and one that
// was undeleted under another name. Half of that is in the catalog's snapshot, and half in its log.
func fillWithDeletions(c *cluster) error {
	deletions := func(suffix string) error {
		name := "orders" + suffix
		return c.each(
			line{"", "topic create " + name},
			line{"first\n", "produce " + name},
			line{"", "topic delete " + name},
			line{"", "topic undelete " + name + " --as renamed" + suffix},
			line{"", "topic alter renamed" + suffix + " --set deletion.protection=true"},
			line{"", "topic create " + name},
			line{"second\n", "produce " + name},
			line{"", "topic delete " + name},
		)
	}
	err := c.each(line{"", "cluster settings --set deleted.topic.retention.ms=36500d"}, line{"", "topic create altered"})
	if err != nil {
		return err
	}
	if err := deletions("-1"); err != nil {
		return err
	}
	if err := c.trimCatalog("altered"); err != nil {
		return err
	}
	if err := c.each(line{"", "topic delete altered --purge"}); err != nil {
		return err
	}
	if err := deletions("-2"); err != nil {
		return err
	}
	return fillWithFeatures(c)
}
