#!/usr/bin/env bash
# examples/spring, set up as in docs/using/spring.md, with each version of Spring Boot.  tests/system/java/spring.mk uses the page's XML blocks.
# test: suite=nightly needs=spring-versions
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/spring.sh
. tests/support/spring.sh
page=$PWD/docs/using/spring.md
sources=$PWD/examples/spring/src/main/java/shop
SYNOD_BIN=$(realpath "$SYNOD_BIN")

# blocks LANGUAGE [N]: prints all blocks of a language, or the Nth.  spring_recipes.sh runs the recipes.
blocks() {
	awk -v language="$1" -v number="${2:-}" '
		/^## Recipes/ { exit }
		/^```/ { inside = $0 == "```" language; count += inside; next }
		inside && (number == "" || count == number)' "$page"
}

http() { curl -sS --noproxy '*' "http://127.0.0.1:$port$1"; }
greets() { [ "$(http /greeting)" = "$1" ]; }

# check_application CLASS_PATH: starts the application, and uses what all its variants have.
check_application() {
	: >shop.log
	member_spawn shop env -u SYNOD_CREDENTIALS "${JAVA[@]}" -Djava.io.tmpdir="$ENSEMBLE_DIR" -cp "$1" shop.Shop --server.port="$port"
	spring_await_start shop
	synod resolve shop --wait 180 | grep ":$port"
	[ "$(http /items)" = apples ]
	greets Welcome
	synod put /config/shop/greeting/text Again
	until_true greets Again
	synod put /config/shop/greeting/text Welcome
}

stop_application() {
	exits 143 member_stop shop
	has shop.log 'draining for 5000 ms'
	[ -z "$(synod ls /services/shop)" ]
}

ensemble_start a
cd "$ENSEMBLE_DIR"
failure_context() { tail -n 40 shop.log; }
ln -s "$ENSEMBLE_PKI" ensemble
eval "$(blocks sh)"
blocks properties | sed "s/10.0.0.1,.*/$ENDPOINTS/; s,/etc/shop,ensemble/shop," >application.properties
echo management.endpoint.health.show-components=always >>application.properties
for number in $(seq "$(sed '/^## Recipes/q' "$page" | grep -c '^```java')"); do
	[[ $(sed 's/^ *//' "$sources"/*) == *"$(blocks java "$number" | sed 's/^ *//')"* ]] || fail "Java block $number is not in the example"
done
cp "$sources"/{Shop,Items,Greeting}.java .
# It is due every second, and its lock allows one run.
sed 's,"\*/10 ,"* ,; s/"5s"/"5m"/; s/"1m"/"30m"/' "$sources/Jobs.java" >Jobs.java

port=$(free_port) web_port=$(free_port)
mkdir web
printf apples >web/items
python3 -m http.server -b 127.0.0.1 -d web "$web_port" >/dev/null 2>&1 &
MEMBER_PID[web]=$!
"$SYNOD_BIN/synod" register web --port "$web_port" --check "http://127.0.0.1:$web_port/items" >/dev/null &
MEMBER_PID[register]=$!
synod resolve web --wait 60

for version in "${SPRING_VERSIONS[@]}"; do
	spring_use "$version"
	jars=$SPRING_PROJECT/jars
	javac -J-XX:TieredStopAtLevel=1 -cp "$jars/*" -d "$version" Shop.java Items.java Greeting.java Jobs.java
	check_application "$version:$jars/*"
	http /actuator/health | jq -e '.status == "UP" and .components.synod.status == "UP"'
	until_true has shop.log 'writing the report on apples'
	stop_application
	[ "$(grep -c 'writing the report' shop.log)" = 1 ]
	synod delete /shedlock/shop/report

	# Without the optional dependencies.
	rm "$version"/shop/Jobs.class
	check_application "$version:$(spring_jars_without 'shedlock|actuator|health|webflux|micrometer-core|micrometer-metrics|micrometer-jakarta')"
	stop_application
done

# The page lists the properties of the configuration metadata, and each has a description.
jar -xf "$jars"/synod-spring-boot-starter-*.jar META-INF/spring-configuration-metadata.json
diff <(jq -r '.properties[] | select(.description) | .name' META-INF/spring-configuration-metadata.json | sort) \
	<(grep -oP '`\K(management\.health\.)?synod\.[a-z][a-z.-]*' "$page" | sort -u)
