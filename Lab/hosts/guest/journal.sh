#!/bin/bash
# journal.sh <DISK - reads the disk of a guest of image.sh, and says how far it has counted and how often it was booted.
#
# Fails when a number is missing, or when a block of an earlier boot lies among those of a later one: then two have written.
set -euo pipefail
# Only of those numbers that the guest calls written. A pipe that ends early is no fault.
{ head -c 16M; cat >/dev/null; } | tail -c +513 | { grep -aoE '(TICK|SINCE) [0-9]{8}' || :; } | awk '
  function die(text) { print "Lab/hosts/guest/journal.sh: " text >"/dev/stderr"; failed = 1; exit 1 }
  $1 == "TICK" { tick[++count] = $2 + 0 }
  $1 == "SINCE" { since[count] = $2 + 0 }
  END {
    if (failed) exit 1
    if (!count) die("this is no disk of a guest that counts")
    last = tick[1]
    for (i = 1; i <= last; i++) {
      if (tick[i + 1] != i) die("number " i " of " last " is missing; there is " tick[i + 1])
      if (since[i + 1] == i) boots++
      else if (since[i + 1] != since[i]) die("number " i " is of the boot that began with " since[i + 1] ", and the one before it of that with " since[i])
    }
    print last " numbers of " boots " boots, each written once"
  }'
