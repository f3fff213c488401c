#!/bin/sh
# Checks that troupe-sim serve catches the faulty billing.py, and passes the correct one.
# Usage: check.sh TROUPE_SIM PYTHON, with absolute paths; PYTHON must have confluent-kafka.
set -u
sim=$1
export PYTHON="$2"
cd "$(dirname "$0")" || exit 1

serve() {
	# shellcheck disable=SC2016 # the job's shell expands it
	"$sim" serve --scenario faults.txt --timeout 30s --job 'shop="$PYTHON" shop.py 10' -- "$PYTHON" billing.py "$@" 2>&1
}

# expect STATUS PATTERN [ARGUMENT] runs billing.py, and checks the exit status and the verdict.
expect() {
	status=$1 pattern=$2
	shift 2
	output=$(serve "$@")
	if [ $? -ne "$status" ] || ! printf '%s\n' "$output" | grep -Eq "^verdict +$pattern" ||
		! printf '%s\n' "$output" | grep -Eq '^reports +[0-9]'; then
		printf '%s\nbilling.py %s: expected exit status %s and the verdict "%s"\n' "$output" "$*" "$status" "$pattern"
		return 1
	fi
	printf 'billing.py %s\n%s\n' "$*" "$(printf '%s\n' "$output" | sed -n '/^seed/,$p')"
}

# Whether the crash falls inside a batch depends on timing. The early commit is caught either way.
expect 1 'FAILED: (lost|committed-before-processed)' --commit-first &
faulty=$!
expect 0 'all checks passed'
correct=$?
wait $faulty && exit $correct
