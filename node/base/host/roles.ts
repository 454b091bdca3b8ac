import type { Role } from '../../../protocols/admission/index.ts'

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
  },
  light: {
    emissary: true,
    master: false,
    cellConsensus: 'none',
    meshConsensus: 'certificates',
    content: 'cache',
    dht: 'client',
    relay: 'none',
  },
  witness: {
    emissary: false,
    master: false,
    cellConsensus: 'none',
    meshConsensus: 'evidence',
    content: 'witness-log',
    dht: 'server',
    relay: 'none',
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
  },
}
