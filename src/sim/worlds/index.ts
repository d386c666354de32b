/** The worlds that ship with cachectl, by name. */
import { clusterWorld } from './cluster/index.ts';
import { controlPlaneWorld, externalStoreWorld } from './control-plane/index.ts';
import { raftWorld } from './raft/index.ts';
import { sdkWorld } from './sdk/index.ts';
import { serviceWorld } from '../scenarios/service/index.ts';
import type { World } from '../runner/world.ts';

export const WORLDS: readonly World[] = [
  raftWorld,
  controlPlaneWorld,
  externalStoreWorld,
  clusterWorld,
  sdkWorld,
  serviceWorld,
];
