# The deterministic simulator.

##@ Simulate and fuzz

SRC_sim := $(wildcard tests/sim/*.c tests/sim/check/*.c tests/sim/workload/*.c)

# Where they are there to be linked in: calls from one library to another cost a twentieth of all time.
# Libraries from elsewhere than the system are linked as pkg-config says.
STATIC_sim = $(if $(strip $(CFLAGS_libraries)),,$(foreach name,sqlite3 xxhash,$(if $(wildcard $(addsuffix /lib$(name).a,\
             /usr/lib /usr/lib64 /usr/lib/*-linux-gnu /usr/local/lib)),-l:lib$(name).a)))

# Observed by check/check_expiry.c and check/check_notice.c.
WRAPPED_sessions := sessions_add sessions_renew sessions_expire sessions_on_pause sessions_inherit keepalives_on_client \
                    greeting_answer_ping greeting_tell_news clients_tick

$(B)/synod-sim: $(call objects,$(SRC_sim)) $(call objects,$(wildcard tests/support/*_memory*.c) tests/support/agenda.c) \
                $(call archives,$(LIBRARY_LAYERS) $(SERVER_LAYERS))
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) $(addprefix -Wl$(comma)--wrap=,namespace_apply namespace_apply_start answer_error apply_batch paxos_step respond_result $(WRAPPED_sessions) malloc calloc realloc free) -o $@ $(call group,$^) $(STATIC_sim) $(LIBS_client) $(LIBS_server) $(LIBS_shared)

# make sim                     1,000 seeds and the saved cases
# make sim SEED=17             one seed, with its trace
# make sim N=5000 FIRST=1      many;  TIME=60: as many as there is time for;  BEYOND=1: see README.md
.PHONY: sim
sim: $(B)/synod-sim ## simulate whole ensembles: SEED=..., N=... or TIME=...
ifneq ($(SEED),)
	$(Q)$(B)/synod-sim --seed $(SEED) --trace $(if $(BEYOND),--beyond)
else
	$(Q)for case in $(wildcard tests/sim/cases/*.case); do $(B)/synod-sim --case $$case || exit 1; done
	$(Q)$(B)/synod-sim $(if $(TIME),--time $(TIME),--seeds $(or $(N),1000)) $(if $(FIRST),--first $(FIRST)) $(if $(BEYOND),--beyond)
endif
