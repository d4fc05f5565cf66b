// Calls of node-zookeeper-client.  Usage: node client.js HOSTS ROOT.  Exits with 75 if it is disconnected.
"use strict";
const assert = require("assert");
const { once } = require("events");
const { promisify } = require("util");
const zookeeper = require("node-zookeeper-client");

const { ACL, CreateMode, Event, Exception, Id, Permission } = zookeeper;
const [hosts, root] = process.argv.slice(2);
const onDisconnected = () => process.exit(75);

async function connect() {
  const client = zookeeper.createClient(hosts, { sessionTimeout: 30000, spinDelay: 100 });
  client.connect();
  await once(client, "connected");
  client.on("disconnected", onDisconnected);
  client.call = (method, ...values) => promisify(client[method]).call(client, ...values);
  return client;
}

const rejects = (promise, code) => assert.rejects(promise, (error) => error.getCode() === code);

async function nodes(client) {
  await client.call("mkdirp", `${root}/a/b`);
  await rejects(client.call("create", `${root}/a`), Exception.NODE_EXISTS);
  assert.equal((await client.call("setData", `${root}/a`, Buffer.from("ü"), 0)).version, 1);
  assert.equal(await client.call("getData", `${root}/a`), "ü");
  await rejects(client.call("remove", `${root}/a`, -1), Exception.NOT_EMPTY);
  await client.call("removeRecursive", `${root}/a`, -1);
  assert.deepEqual(await client.call("getChildren", root), []);
}

async function transactions(client) {
  const commit = (transaction) => promisify(transaction.commit).call(transaction);
  await rejects(commit(client.transaction().create(`${root}/t`).check(root, 9)), Exception.BAD_VERSION);
  const results = await commit(client.transaction().create(`${root}/t`).setData(`${root}/t`, Buffer.from("x"), 0));
  assert.deepEqual([results[0].path, results[1].stat.version], [`${root}/t`, 1]);
}

async function acls(client) {
  await client.call("create", `${root}/local`, Buffer.from("x"), [new ACL(Permission.READ, new Id("ip", "127.0.0.0/8"))]);
  assert.equal(await client.call("getData", `${root}/local`), "x");
  await rejects(client.call("setData", `${root}/local`, Buffer.from("y")), Exception.NO_AUTH);
}

async function ephemerals(client) {
  const owner = await connect();
  const path = await owner.call("create", `${root}/e-`, CreateMode.EPHEMERAL_SEQUENTIAL);
  await client.call("setData", root, Buffer.from("")); // a write makes this member catch up
  let notify;
  const event = new Promise((resolve) => { notify = resolve; });
  assert.ok(await client.call("exists", path, notify));
  owner.removeListener("disconnected", onDisconnected);
  owner.close();
  assert.deepEqual([(await event).getType(), (await event).getPath()], [Event.NODE_DELETED, path]);
}

connect().then(async (client) => {
  for (const check of [nodes, transactions, acls, ephemerals]) {
    await check(client);
    console.log("ok", check.name);
  }
  process.exit(0);
}).catch((error) => {
  console.error(error);
  process.exit(error.code === Exception.CONNECTION_LOSS ? 75 : 1);
});
