// The entry point of the bundles.
/* global console */

import { Client, SynodError } from 'synod-client';
import { Member } from 'synod-client/testing';
import useEverything from './uses.cjs';

useEverything({ Client, SynodError }, { Member }).then(() => console.log('done'));
