#!/bin/bash
# test.sh - runs the Swift tests. Build them first with `make build-tests`.
#
#   Lab/test.sh                                   the standard set: all tests except those in Tests/extended.txt
#   ALL=1 Lab/test.sh                             all tests, with all their cases
#   Lab/test.sh NAME...                           only these targets, suites or tests: Migration, ClusterTests.FailoverTests/frozen
#   SLOWEST=30 Lab/test.sh                        also prints the slowest tests and what they waited for
#   JOBS=1 Lab/test.sh                            limits the CPU-intensive processes (default: number of CPUs)
#   APUS_PROGRAMS=.build/release Lab/test.sh      the labs start the programs of `swift build -c release`
#
# Continues after a failure. The last line is "N passed, N failed, N skipped". Exits 1 if a test failed or none passed.
set -uo pipefail
cd "$(dirname "$(realpath "$0")")/.." || exit 1
die() { echo "Lab/test.sh: $*" >&2; exit 1; }
# The build directory can be outside the checkout, where the programs do not find Lab/ by themselves.
export APUS_LAB=${APUS_LAB:-$PWD/Lab}

# Each expression is one process. It runs its tests one at a time, except those that an earlier expression matches.
# Two queues run at the same time. In each, keep the tests without a lab first, because they fail fast, and then the longest.
# These mostly wait for timeouts.
waiting=(
  'NodeServerTests\.'
  'ClusterTests\.ImportRecoveryTests/quorumLoss'
  'ClusterTests\.(TwoNode|Quorum|Forced|Witness)'
  'ValidationLabTests\.'
  'ClusterTests\.(Three|Four|TwoLink)'
  'SharedDisksTests\.'
  'ClusterTests\.Fencing'
  'ClusterTests\.Eviction'
  'ClusterTests\.(Isolation|StorageStall)Tests'
)
# These compute, or run guests, restic or a browser.
busy=(
  '(Restic|DiskImages)Tests\.'
  '(ClusterRules|MigrationRules|Membership|ClusterStore|SwitchoverFrames|SCSI|DataPathServer)Tests\.'
  '(?!(Cluster|QEMU|Lab|Console|Migration|Corosync|Simulation)Tests\.)'
  'SimulationTests\.'
  'ClusterTests\.BackupMonth'
  'ClusterTests\.CloudImage'
  'ConsoleTests\.(ConsoleTests/Template|DegradedCluster|ImportWizard|SecondSite|Volume)'
  'ConsoleTests\.'
  'MigrationTests\.(FixedList|MigrationTests/(Command|Crashes|Faults|LostWay|Orders|Refusals|Standstill))'
  'ClusterTests\.MachineTests'
  '(QEMU|Lab)Tests\.'
  'ClusterTests\.(Five|Many)'
  'MigrationTests\.LargeTransfer'
  'ClusterTests\.ChangeTests'
  'ClusterTests\.(ThinDisk|DiskMove)Tests'
  'ClusterTests\.FirstCluster'
  'ClusterTests\.FailoverTests'
  'ClusterTests\.(Windows|Restore|DisasterRecovery)Tests'
  'ClusterTests\.FailureStorm'
  'ClusterTests\.SiteMove'
  'ClusterTests\.Site[A-Q]'
  'ClusterTests\.Site'
  'ClusterTests\.(Backend|CephHealth|DeviceModel|Import|OperationStorm|WarmImport)'
  'ClusterTests\.[A-L]'
  'ClusterTests\.'
  'MigrationTests\.MigrationTests/(Adoption/(crash|shutdown)|HostCapabilities|Switchovers/thinDisk)'
)
# These run alone: they count lost packets during a migration, and a Corosync that waits for a CPU loses its token.
alone=('(Migration|Corosync)Tests\.')
# More processes would starve each other on a host that emulates its guests.
jobs=${JOBS:-$(nproc)}
[[ $jobs =~ ^[1-9][0-9]*$ ]] || die "JOBS must be a positive number, not \"$jobs\""

# `swift test` would lock the build directory and check the whole package for each process, so the script runs the bundle itself.
bundle=$("${SWIFT:-swift}" build --show-bin-path)/apusPackageTests.xctest || exit 1
[ -x "$bundle" ] || die "the tests are not built; run \`make build-tests\`"
all_tests=$("$bundle" --testing-library swift-testing --list-tests | grep -E '^\w+Tests\.') || die "$bundle lists no tests"

# expression_for NAME... - prints a regular expression for these targets, suites and tests. Fails if a name matches no test.
expression_for() {
  local name expression expressions=()
  for name; do
    # Not \b: Swift's regular expressions see no word boundary at a dot between two letters.
    expression="${name//./\\.}(?!\\w)"
    grep -qP "^$expression" <<<"$all_tests" || die "no test matches \"$name\""
    expressions+=("$expression")
  done
  (IFS='|'; echo "${expressions[*]}")
}

selected='\w'
if [ $# -gt 0 ]; then
  names=()
  for name; do
    [[ $name == *.* ]] || name=${name%Tests}Tests
    names+=("$name")
  done
  selected=$(expression_for "${names[@]}") || exit 1
fi
mapfile -t names < <(grep -oE '^[^# ]+' Tests/extended.txt)
extended=$(expression_for "${names[@]}") || die "correct or remove that line of Tests/extended.txt"
# No test ID starts with a blank.
if [ -n "${ALL:-}" ]; then excluded=' ' timeout=3600; else excluded=$extended timeout=1500; fi

# count EXPRESSION - prints how many of the selected tests match.
count() { grep -cP "^(?=$selected)($1)" <<<"$all_tests"; }

# The first `ip netns add` on a host mounts over /run/netns. A lab that is running then cannot remove its namespaces, so do it now.
if [ "$EUID" = 0 ] && ! mountpoint --quiet /run/netns; then
  { ip netns add "apus-test-$$" && ip netns delete "apus-test-$$"; } || die "cannot create a network namespace"
fi

directory=$(mktemp -d)
# Stopping this script also stops the queues, and then the tests in the background.
trap 'kill $(cat "$directory"/{queue-,}*.pid 2>/dev/null) 2>/dev/null; rm -rf "$directory"' EXIT

# run TITLE EXPECTED OPTION... - runs the EXPECTED number of tests in one process, prints the result and writes the counts to a file.
run() {
  local title=$1 expected=$2 began=$SECONDS name log status total passed failed skipped
  shift 2
  name=$(mktemp "$directory/XXXXXX")
  log=$name.log
  # Counts as a failure if this function is killed.
  echo "0 1 0" >"$name.count"
  # Linux shares the CPUs between sessions, and each QEMU has its own. In one session, all tests together would get one guest's share.
  setsid timeout --kill-after=10 "$timeout" "$bundle" --testing-library swift-testing --no-parallel "$@" >"$log" 2>&1 &
  echo $! >"$name.pid"
  wait $!
  status=$?
  rm "$name.pid"
  total=$(grep -aoP 'Test run with \K[0-9]+(?= test)' "$log" | tail -1)
  passed=$(grep -acP '✔ Test (?!run with [0-9]).* passed after ' "$log")
  failed=$(grep -acP '✘ Test (?!run with [0-9]).* failed after ' "$log")
  skipped=$(grep -acP '➜ Test .* skipped[.:]' "$log")
  {
    echo "== $title"
    grep -aP '➜ Test .* skipped[.:]' "$log" | cut -c1-300
    if [ $status != 0 ] || [ "${total:-0}" != "$expected" ] || [ $((passed + skipped)) != "$expected" ]; then
      failed=$((failed > 0 ? failed : 1))
      grep -aE '✘|error:|Fatal|↳' "$log" | cut -c1-1500 | head -60
      [ -n "$total" ] || tail -20 "$log"
      grep -aoP 'Lab logs of .*' "$log" | sed 's/^/   /'
      [ -n "$total" ] || echo "   If the process left a lab, the next lab test saves its logs in /var/tmp/apus-test-logs."
      [ $status != 124 ] || echo "   The process exceeded its limit of $timeout s."
      echo "   FAILED: exit code $status, $expected tests expected"
    fi
    echo "   $passed passed, $failed failed, $skipped skipped in $((SECONDS - began)) s"
  } >"$name.out"
  cat "$name.out"
  echo "$passed $failed $skipped" >"$name.count"
}

# run_groups TITLE LIMIT EXPRESSION... - runs one process for each expression that has tests left, at most LIMIT at a time.
run_groups() {
  local title=$1 limit=$2 began=$SECONDS group expected
  shift 2
  for group; do
    expected=$(count "(?!$excluded)($group)")
    if [ "$expected" -gt 0 ]; then
      while [ "$(jobs -rp | wc -l)" -ge "$limit" ]; do wait -n; done
      run "$group" "$expected" --filter "^(?=$selected)($group)" --skip "^($excluded)" &
    fi
    excluded+="|$group"
  done
  wait
  echo "$title: $((SECONDS - began)) s"
}

# start_queue TITLE LIMIT EXPRESSION... - calls run_groups in the background, and excludes its tests from later queues.
start_queue() {
  local group
  (
    pid_file=$directory/queue-$BASHPID.pid
    echo $BASHPID >"$pid_file"
    run_groups "$@"
    rm "$pid_file"
  ) &
  for group in "${@:3}"; do excluded+="|$group"; done
}

left_out=$(count "$excluded")
echo "0 0 $left_out" >"$directory/extended.count"
start_queue 'Tests that mostly wait' 2 "${waiting[@]}"
start_queue 'CPU-intensive tests' "$jobs" "${busy[@]}"
wait
! compgen -G "$directory/queue-*.pid" >/dev/null || die "a queue was killed before it had run all its tests"
run_groups 'Lab tests that run alone' 1 "${alone[@]}"
unassigned=$(count "(?!$excluded)")
[ "$unassigned" = 0 ] || die "$unassigned tests belong to no group of this script"

logs=("$directory"/*.log)
if [ -n "${SLOWEST:-}" ] && [ -f "${logs[0]}" ]; then Lab/slowest.sh "$SLOWEST" "${logs[@]}"; fi
[ "$left_out" = 0 ] || echo "Skipped $left_out tests of Tests/extended.txt. \`make test-all\` or ALL=1 runs them."
read -r passed failed skipped < <(awk '{ p += $1; f += $2; s += $3 } END { print p, f, s }' "$directory"/*.count)
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" = 0 ] && [ "$passed" -gt 0 ]
