# The schema becomes C strings, so that it reads as SQL.
SCHEMA := $(patsubst server/namespace/sql/%,$(B)/gen/%.h,$(wildcard server/namespace/sql/schema*.sql))
$(SCHEMA): $(B)/gen/%.sql.h: server/namespace/sql/%.sql
	@mkdir -p $(@D)
	$(Q)sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/^/"/' -e 's/$$/\\n"/' $< >$@
$(call objects,$(SRC_namespace)): $(SCHEMA)
$(call objects,$(SRC_namespace)): REAL_CPPFLAGS += -I$(B)/gen

# Only these files of the namespace see what differs between members: server/namespace/local.h.
NAMESPACE_LOCAL := deferred/% history/% sql/% acl/past acl/table acl/view tree/cut tree/node tree/row level meter namespace op/undo \
                   access/rule_changes kv/old_folders kv/op_kv_read kv/results op/op_list_series op/op_log usage \
                   versions/row
$(call objects,$(filter-out $(NAMESPACE_LOCAL:%=server/namespace/%.c),$(SRC_namespace))): REAL_CPPFLAGS += -DREPLICATED_STATE_ONLY
