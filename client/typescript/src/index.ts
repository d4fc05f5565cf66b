/// <reference types="node" preserve="true" />
/// <reference lib="esnext.disposable" preserve="true" />
// The public API of the package.

import './bundling';

export { Client } from './client';
export { type ErrorCode, SynodError } from './errors';
export type { CallOptions, CleanupOptions, Data } from './arguments';
export type { CacheOptions, TreeCache } from './cache';
export type { Check, CheckOutcome } from './check';
export type { Claim } from './claim';
export type { Condition, Conditions, Guard } from './condition';
export type { Counter } from './counter';
export type { CampaignOptions, Leader, LeadOptions, Term } from './election';
export type { Health, Instance, InstanceFields } from './instance';
export type { Lease, Session } from './lease';
export type { Lock, LockOptions } from './lock';
export type { Listing, Node, NodeKind, ReadOptions } from './node';
export type { Queue, ReceiveOptions } from './queue';
export type { RegisterOptions, Registration, RegistrationState } from './registration';
export type { ResolveOptions, Resolver } from './resolver';
export type { ClientOptions } from './settings';
export type { CachedNode, Snapshot } from './snapshot';
export type { Statistics, Status, StatusChange } from './status';
export type { Change, Watch, WatchEvent, WatchOptions } from './watch';
export type {
  CreateOptions,
  DeleteOptions,
  Operation,
  PutOptions,
  Result,
  SetOptions,
  Transaction,
  TransactionResult,
} from './write';
