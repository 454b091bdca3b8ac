import type { Role } from '../../../protocols/admission/index.ts'

/** The layers of the journal, as `witnessing.layers` names them. */
export type WitnessLayer = 'micro' | 'meso' | 'macro' | 'epoch'

/** The services that a role runs, and their modes. */
export interface RoleServices {
  emissary: boolean
  /** The master transducer and the sync layer. */
  master: boolean
  cellConsensus: 'voter' | 'none'
  meshConsensus: 'validator' | 'certificates' | 'evidence'
  content: 'allocations' | 'cache' | 'witness-log' | 'forward'
  dht: 'server' | 'client'
  /** Whose connections the node relays if it is reachable. An unreachable node of any role uses relays. */
  relay: 'mesh' | 'cell' | 'none'
  /** @deprecated The node does not read this field. */
  clock: boolean
  /** @deprecated The node does not read this field. */
  phaseGossip: 'publish' | 'listen' | 'forward'
  /** @deprecated The node does not read this field. The key `witnessing.layers` chooses the layers. */
  witnessLog: readonly WitnessLayer[]
}

/** What each role runs of the core. A feature lists its own `roles`. */
export const ROLES: Readonly<Record<Role, RoleServices>> = {
  full: {
    emissary: true,
    master: true,
    cellConsensus: 'voter',
    meshConsensus: 'validator',
    content: 'allocations',
    dht: 'server',
    relay: 'cell',
    clock: true,
    phaseGossip: 'publish',
    witnessLog: ['micro', 'meso', 'macro'],
  },
  light: {
    emissary: true,
    master: false,
    cellConsensus: 'none',
    meshConsensus: 'certificates',
    content: 'cache',
    dht: 'client',
    relay: 'none',
    clock: true,
    phaseGossip: 'publish',
    witnessLog: ['micro'],
  },
  witness: {
    emissary: false,
    master: false,
    cellConsensus: 'none',
    meshConsensus: 'evidence',
    content: 'witness-log',
    dht: 'server',
    relay: 'none',
    clock: true,
    phaseGossip: 'listen',
    witnessLog: ['micro', 'meso', 'macro', 'epoch'],
  },
  relay: {
    emissary: false,
    master: false,
    cellConsensus: 'none',
    // A relay carries the connections of others, so it must know which members were revoked.
    meshConsensus: 'certificates',
    content: 'forward',
    dht: 'server',
    relay: 'mesh',
    clock: false,
    phaseGossip: 'forward',
    witnessLog: [],
  },
}
