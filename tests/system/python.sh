#!/usr/bin/env bash
# The Python module: its structures are laid out as the compiler lays them out, its errors are the
# library's, and everything it covers works.
set -eu
: "${SYNOD_BIN:?names the directory of libsynod.so}" "${CC:=cc}"
export SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python PYTHONDONTWRITEBYTECODE=1
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ensemble_start a b c

# What Python says, and a C program that says the same of the headers.
"${SYNOD_PYTHON[@]}" - "$ENSEMBLE_DIR" <<'END'
import ctypes
import sys

import synod

structures = [value for value in vars(synod).values()
              if isinstance(value, type) and issubclass(value, ctypes.Structure)]
assert len(structures) > 20
with open(sys.argv[1] + "/said", "w") as said, open(sys.argv[1] + "/layout.c", "w") as source:
    source.write("#include <stddef.h>\n#include <stdio.h>\n#include <synod/discovery.h>\nint main(void)\n{\n")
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

for code, error in synod._errors.items():
    name = synod._c.synod_error_name(code).decode()
    assert error.__name__ == "".join(word.capitalize() for word in name.split("_")), name
END
"$CC" -I"$SYNOD_BIN/include" -o "$ENSEMBLE_DIR/layout" "$ENSEMBLE_DIR/layout.c"
"$ENSEMBLE_DIR/layout" | diff "$ENSEMBLE_DIR/said" - || { echo "< client/python/synod.py, > the headers"; exit 1; }
echo "$(wc -l <"$ENSEMBLE_DIR/said") places are as the compiler has them"

if SYNOD_LIBRARY=/nowhere "${SYNOD_PYTHON[@]}" -c 'import synod' 2>"$ENSEMBLE_DIR/missing"; then
	echo "there is no library"
	exit 1
fi
grep -q '^ImportError: .*/nowhere.*SYNOD_LIBRARY' "$ENSEMBLE_DIR/missing"

export SYNOD_ENDPOINTS=$ENDPOINTS
timeout 250 "${SYNOD_PYTHON[@]}" -X dev -W error tests/programs/everything.py
# A goodbye may come too late where much else is done, and then the session has to end first.
for _ in 1 2 3; do
	"$SYNOD_BIN/synod" ls / | grep forgotten || exit 0
	sleep 11
	"${SYNOD_PYTHON[@]}" -c 'import synod; forgotten = synod.Client(); forgotten.put("/forgotten", kind="ephemeral")'
done
echo "a client is not closed at the end of the program"
exit 1
