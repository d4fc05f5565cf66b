#!/usr/bin/env bash
# The Python package: its structures are laid out as the compiler lays them out, and one call of each
# subject works.
# test: suite=check
set -eu
: "${SYNOD_BIN:?names the directory of libsynod.so}" "${CC:=cc}"
export SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python PYTHONDONTWRITEBYTECODE=1
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ensemble_start a b c

# What Python says, and a C program that says the same of the headers.
"${SYNOD_PYTHON[@]}" - "$ENSEMBLE_DIR" <<'END'
import ctypes
import glob
import sys

import synod
import synod.aio


def descendants(kind):
    return [found for child in kind.__subclasses__() for found in (child, *descendants(child))]


structures = [kind for kind in descendants(ctypes.Structure) if kind.__module__.startswith("synod")]
assert len(structures) > 20
with open(sys.argv[1] + "/said", "w") as said, open(sys.argv[1] + "/layout.c", "w") as source:
    for header in ["stddef.h", "stdio.h", "client/discovery.h", *sorted(glob.glob("client/binding/*.h"))]:
        source.write("#include <%s>\n" % header)
    source.write("int main(void)\n{\n")
    for structure in structures:
        name = structure.c_name
        said.write("%s %d\n" % (name, ctypes.sizeof(structure)))
        source.write('\tprintf("%s %%zu\\n", sizeof(struct %s));\n' % (name, name))
        for field, *_ in structure._fields_:
            place = getattr(structure, field)
            said.write("%s.%s %d %d\n" % (name, field, place.offset, place.size))
            source.write('\tprintf("%s.%s %%zu %%zu\\n", offsetof(struct %s, %s), sizeof((struct %s *)0)->%s);\n'
                         % (name, field, name, field, name, field))
    source.write("}\n")
END
"$CC" -I. -D_GNU_SOURCE -o "$ENSEMBLE_DIR/layout" "$ENSEMBLE_DIR/layout.c"
"$ENSEMBLE_DIR/layout" | diff "$ENSEMBLE_DIR/said" - || { echo "< client/python/synod, > the headers"; exit 1; }
echo "$(wc -l <"$ENSEMBLE_DIR/said") places are as the compiler has them"

if SYNOD_LIBRARY=/nowhere "${SYNOD_PYTHON[@]}" -c 'import synod' 2>"$ENSEMBLE_DIR/missing"; then
	echo "there is no library"
	exit 1
fi
grep -q '^ImportError: .*/nowhere.*SYNOD_LIBRARY' "$ENSEMBLE_DIR/missing"

export SYNOD_ENDPOINTS=$ENDPOINTS
timeout --foreground 250 "${SYNOD_PYTHON[@]}" -X dev -W error tests/system/python/everything.py
# A goodbye may come too late where much else is done, and then the session has to end first.
for _ in 1 2 3; do
	"$SYNOD_BIN/synod" ls / | grep forgotten || exit 0
	sleep 11
	"${SYNOD_PYTHON[@]}" -c 'import synod; forgotten = synod.Client(); forgotten.put("/forgotten", kind="ephemeral")'
done
echo "a client is not closed at the end of the program"
exit 1
