// Mock Service Worker wraps the global fetch, and copies the options of the requests that it passes on.
/* global console */

import { setupServer } from 'msw/node';
import { Client, SynodError } from 'synod-client';
import { Member } from 'synod-client/testing';
import useEverything from './uses.cjs';

const mocks = setupServer();
mocks.listen({ onUnhandledRequest: 'bypass' });
await useEverything({ Client, SynodError }, { Member });
mocks.close();
console.log('done');
