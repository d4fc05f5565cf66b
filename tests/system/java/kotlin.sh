#!/usr/bin/env bash
# Timeouts of Kotlin's coroutines leave no lock behind, and release none under running work.
# test: suite=nightly needs=kotlin
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/java.sh
. tests/support/java.sh
kotlin=$JAVA_BUILD/kotlin
[ -f "$kotlin/complete" ] || skip_without Kotlin "make kotlin-compiler downloads it"

ensemble_start a
mkdir "$ENSEMBLE_DIR/classes"
# shellcheck disable=SC2016 # the backquotes are Markdown
sed -n '/^```kotlin/,/^```$/{/^```/!p}' docs/using/java.md >"$ENSEMBLE_DIR/Report.kt"
path=$(printf '%s:' "$kotlin"/jars/kotlin{-stdlib-2,x-coroutines}*.jar "$JAVA_BUILD"/jars/*.jar)$ENSEMBLE_DIR/classes
"${JAVA[@]}" -Djava.io.tmpdir="$ENSEMBLE_DIR" -cp "$kotlin/jars/*" org.jetbrains.kotlin.cli.jvm.K2JVMCompiler -no-stdlib -no-reflect \
	-jvm-target 25 -cp "$path" -d "$ENSEMBLE_DIR/classes" "$ENSEMBLE_DIR/Report.kt" tests/system/java/kotlin/Timeouts.kt
SYNOD_ENDPOINTS=$ENDPOINTS "${JAVA[@]}" -cp "$path" TimeoutsKt
