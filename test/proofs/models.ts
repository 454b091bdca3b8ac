import type { Model } from './types.ts'

export const ARITHMETIC = 'consensus/chain/quorums.smt2'

/** The runs of the real code for each model are in the file of the same name in `runs`. */
export const MODELS: Readonly<Record<string, Model>> = {
  lease: {
    file: 'node/extras/ops/maintenance/lease.pml',
    bounds: { CALLERS: 4, TRIES: 1, FAULTS: 1 },
    larger: { TRIES: 2 },
    traced: { TRIES: 12, FAULTS: 99 },
    liveness: { CALLERS: 3 },
    seeds: 100,
  },
  recovery: {
    file: 'consensus/chain/recovery/recovery.pml',
    bounds: { LIES: 2, CRASHES: 1 },
    larger: { CRASHES: 2 },
    traced: { LIES: 99, CRASHES: 99 },
    liveness: { LIES: 1 },
    seeds: 40,
  },
  generations: {
    file: 'node/mesh/cell/recovery/generations.pml',
    bounds: { NODES: 3, GENERATIONS: 3, ENTRIES: 1 },
    larger: { GENERATIONS: 4 },
    traced: { GENERATIONS: 60, ENTRIES: 60 },
    seeds: 15,
  },
  restored: {
    file: 'node/mesh/chain/restored.pml',
    bounds: { HEIGHTS: 5, INDEXES: 3 },
    larger: { HEIGHTS: 6, INDEXES: 4 },
    traced: { HEIGHTS: 100, INDEXES: 100 },
    seeds: 60,
  },
  summaries: {
    file: 'consensus/chain/summaries.pml',
    bounds: { SITES: 2, TICKS: 3 },
    larger: { SITES: 3 },
    traced: { TICKS: 60 },
    seeds: 12,
  },
  quiet: {
    file: 'node/mesh/chain/quiet.pml',
    bounds: { RESTARTS: 2 },
    larger: { RESTARTS: 5 },
    traced: { RESTARTS: 99 },
    liveness: {},
    seeds: 8,
  },
  joining: {
    file: 'node/mesh/chain/joining.pml',
    bounds: { NODES: 3 },
    larger: { NODES: 4 },
    liveness: {},
    seeds: 12,
  },
  pins: {
    file: 'node/files/pins/moving.pml',
    bounds: { NODES: 3, MOVES: 2 },
    larger: { MOVES: 3 },
    traced: { MOVES: 60 },
    liveness: { MOVES: 1 },
    seeds: 60,
  },
  folders: {
    file: 'node/extras/files/folders/versions.pml',
    bounds: { DEVICES: 3, VERSIONS: 5 },
    larger: { VERSIONS: 6 },
    traced: { VERSIONS: 60 },
    seeds: 12,
  },
  agents: {
    file: 'node/extras/compute/agents/ownership.pml',
    bounds: { NODES: 3, GENERATIONS: 3, LETTERS: 3 },
    larger: { GENERATIONS: 4, LETTERS: 4 },
    traced: { GENERATIONS: 100, LETTERS: 200 },
    seeds: 12,
  },
}
