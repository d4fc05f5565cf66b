// Mock Service Worker wraps the global fetch, and copies the options of the requests that it passes on.
/* global console */

import { setupServer } from 'msw/node';
import { Client, SynodError } from 'synod-client';
import { Member } from 'synod-client/testing';
import useEverything from './uses.cjs';

const mocks = setupServer();
mocks.listen({ onUnhandledFrame: 'bypass' });
await useEverything({ Client, SynodError }, { Member }, /UND_ERR_SOCKET/); // it closes the socket after a failed handshake
mocks.close();
console.log('done');
