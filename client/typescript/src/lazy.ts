// The modules of Node that are slow to load, and that many programs need late or never.

export const lazy = {
  get crypto() {
    return process.getBuiltinModule('node:crypto');
  },
  get dgram() {
    return process.getBuiltinModule('node:dgram');
  },
  get dns() {
    return process.getBuiltinModule('node:dns/promises');
  },
  get http() {
    return process.getBuiltinModule('node:http');
  },
  get tls() {
    return process.getBuiltinModule('node:tls');
  },
};
