/* global expect, jest, require, test */

test(
  'the package works under Jest',
  () => require('./uses.cjs')(require('synod-client'), require('synod-client/testing')),
  120_000,
);

test('it works under fake timers that were enabled before it was loaded', async () => {
  jest.resetModules();
  jest.useFakeTimers();
  const member = await require('synod-client/testing').Member.start();
  try {
    const client = await member.connect({ sessionTimeoutMs: 60_000 });
    const lock = await client.lock('/lock');
    jest.advanceTimersByTime(3_600_000);
    await expect(client.lock('/lock', { timeoutMs: 1 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    await client.put('/data', '', { if: lock.guard, signal: lock.signal });
  } finally {
    await member.close();
    jest.useRealTimers();
  }
}, 120_000);
