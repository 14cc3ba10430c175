#!/bin/bash
# build-times.sh [FOLDER] - when the modules of the last whole build were compiled, in seconds since its begin: the longest first. FOLDER: .build/objects
cd "${1:-$(dirname "$0")/../.build/objects}" || exit 1
find . -path './*.build/*' -name '*.o' -printf '%T@ %P\n' | sort -n | awk '
  NR == 1 { begin = $1 }
  {
    split($2, parts, "/"); module = parts[1]; sub(/\.build$/, "", module)
    # Modules follow each other on the same processors: what has passed since the file before is this one'"'"'s.
    spent[module] += $1 - last * (NR > 1) - begin * (NR == 1); last = $1
    if (!(module in first)) first[module] = $1 - begin
    end[module] = $1 - begin; files[module]++
  }
  END { for (module in spent) printf "%6.0f s in %5d files, from %5.0f to %5.0f  %s\n", spent[module], files[module], first[module], end[module], module }
' | sort -rn | head -40
