# The sections of .ci/run: sourced, not run.
# shellcheck shell=bash
#
# A section is a row below and a function run_NAME.  An optional build_NAME is the part that can be done in advance.
# The budget is in seconds of CPU time, with the build, in a whole run from a clean clone.  Those of the gate add up to 3,500.
#
# The stage decides what shares the machine:
#
#     first      runs before anything else is installed
#     waits      mostly waits for other programs, so builds and "computes" run beside it, at the lowest priority
#     computes   has no deadlines
#     alone      keeps the machine busy and has deadlines, so nothing runs beside it

#       name            stage     budget
gate    check           first     580
gate    setup           first     20
gate    containers      waits     30
gate    install         waits     70
gate    lint            computes  380
gate    simulation      computes  20
gate    planted         alone     140
gate    release         alone     1560
gate    asan            alone     630
gate    tsan            alone     70

nightly clients         waits     250
nightly more-install    waits     400
nightly more-lint       computes  800
nightly more-simulation computes  800
nightly more-planted    alone     200
nightly fuzz            alone     1200
nightly more-release    alone     3600
nightly more-asan       alone     6400
nightly more-tsan       alone     600
nightly kubernetes      alone     300
nightly site            alone     600
nightly newest          alone     1000

# This runs only by name.  .github/workflows/minimal.yml has its schedule.
weekly  minimal         alone     4000

export CFLAGS=-g1 # line tables are enough for stack traces, and compile faster
export TEST_TIMEOUT_S=600 # the first Go test also compiles the standard library

# With -Og, which compiles faster, gcc warns about variables that are initialized.
make_quickly() { make CFLAGS='-Og -g1 -Wno-maybe-uninitialized' WERROR= "$@"; }

run_check() { make check && make demo; }

# After this section, the background changes neither the installed packages nor build/release.
run_setup() { make deps-{containers,fuzz,install,java,lint} && .ci/tools.sh && make all build/release/synod-{sim,exhaustive}; }

run_clients() { make programs && make -j1 -k check-zookeeper-clients check-consul-clients; }

run_containers() { make check-containers; }
run_kubernetes() { make check-kubernetes; }

run_install() { make installcheck INSTALL_TESTS=packages; }
run_more-install() { make installcheck INSTALL_TESTS=sources && make lintian && make check-artifacts; }

build_release() { OLD_RELEASES=no make releases java-client spring-newest typescript-client; }
run_release() { make check-gate; }
build_more-release() { make releases; }
run_more-release() { make check-nightly; }

make_asan() { make programs && SYNOD_SETUP_CLI=$PWD/build/release/synod make FLAVOUR=asan "$@"; }
build_asan() { make_asan RUN=no check-gate; }
run_asan() { make_asan check-gate; }
build_more-asan() { make build/release/synod-sim && make_asan RUN=no check-nightly; }
run_more-asan() { make_asan check-nightly && tests/sim/same.sh build/release build/asan; }

build_tsan() { make_quickly FLAVOUR=tsan RUN=no check-gate; }
run_tsan() { make_quickly FLAVOUR=tsan check-gate; }
build_more-tsan() { make_quickly FLAVOUR=tsan RUN=no check-nightly; }
run_more-tsan() { make_quickly FLAVOUR=tsan check-nightly; }

build_newest() { make_quickly RUN=no check-newest; }
run_newest() { make_quickly check-newest && make check-go-platforms; }

run_site() { make check-site && make check-site STEPS=faults ROUNDS=10; }

run_minimal() { make check-minimal; }

build_planted() { make RUN=no sim-planted; }
run_planted() { make sim-planted SEARCH=no; }
run_more-planted() { make sim-planted; }

# The seed is fixed, so that a failure comes from the change; `make fuzz` searches further.
build_fuzz() { make deps-fuzz && make FLAVOUR=fuzz CC=clang-22 fuzz-build; }
run_fuzz() { make FUZZ_SECONDS="${FUZZ_SECONDS:-30}" FUZZ_SEED=1 fuzz; }

# The nightly run has analyzed the earlier commits.
run_lint() { build/ci/actionlint/bin/actionlint && make lint ANALYZED=HEAD~20; }
run_more-lint() { make analyze; }

# simulate FIRST COUNT: `make check` has run the saved cases and the first 100 seeds.
simulate() { make build/release/synod-sim && B=build/release SIM_CASES=no SIM_FIRST=$1 SIM_SEEDS=$2 tests/sim/check.sh; }
run_simulation() { simulate 101 100; }
run_more-simulation() { simulate 201 1900; }
