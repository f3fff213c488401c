# Real broker processes under faults, growth and upgrades.

torture: build ## test real brokers with SIGKILL, SIGSTOP, network partitions, packet delay and loss, and corrupt files for MINUTES=1, then run torture-devices
	bin/troupe-sim --real $(or $(MINUTES),1)
	@$(MAKE) --no-print-directory torture-devices

torture-devices: build bin/volume ## test real brokers on XFS and ext4 with write errors and CUTS=6 power cuts, from SEED=n; needs root
	bin/troupe-sim --power-cuts $(or $(CUTS),6) $(if $(SEED),--seed $(SEED))

.PHONY: bin/volume
bin/volume:
	go build -C cmd/dev/volume -o '$(CURDIR)/$@'

# The runs on devices mostly wait, so both file systems run at once.
torture-briefly: build bin/volume
	bin/troupe-sim --real 1
	printf '%s\n' xfs ext4 | xargs -n 1 -P 2 bin/troupe-sim --power-cuts 3 --file-system

torture-counters: ## raise 100 counters with conditional appends by key, through KILLS=20 kills of leaders; another broker with BROKER=path
	go test -C simulation/real -count=1 -vet=off -timeout 30m -v -run '^TestCountersSurviveKills$$' \
	  -kills $(or $(KILLS),20) -broker '$(abspath $(BROKER))'

growth: build ## grow a real cluster from 3 to 5 brokers and back under load; check for loss, duplicates and balance
	bin/troupe-sim --growth

upgrade: ## test upgrades under load from every release, including the feature level
	@$(MAKE) --no-print-directory --jobs 1 upgrade-oldest upgrade-others upgrade-last

upgrade-oldest: build
	bin/troupe-sim --upgrade --from-level 1

upgrade-others: build
	bin/troupe-sim --upgrade --from-level 3
	bin/troupe-sim --upgrade --from-level 9
	bin/troupe-sim --upgrade --from-level 15
	bin/troupe-sim --upgrade --from-level 19
	bin/troupe-sim --upgrade --from-level 25

upgrade-last: build
	bin/troupe-sim --upgrade --from-last
