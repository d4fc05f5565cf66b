/* global require, test */

test(
  'the package works under Jest',
  () => require('./uses.cjs')(require('synod-client'), require('synod-client/testing')),
  120_000,
);
