import type { Ed25519PrivateKey } from '@libp2p/interface'
import type { Member } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Paths } from '../../base/config/paths.ts'
import type { Config } from '../../base/config/schema.ts'
import type { CellRecord } from './cell-record.ts'
import { requireMembership } from './files.ts'
import { MeshRevocations } from './roster/revocations.ts'
import { createMembership, type Membership } from './membership.ts'
import { ROLES } from '../../base/host/roles.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'

export interface IdentityInit {
  paths: Paths
  privateKey: Ed25519PrivateKey
  config: Config
  store: Sublevel
  clock: WallClock
  /** Admission consults the cell in the roles that take part in one. */
  cell: Promise<CellRecord>
  fatal: (error: unknown) => void
}

/**
 * Loads this node's membership.
 *
 * @throws {CodedError} E_CONFIG_INVALID if the configured role or cell differs from the membership's; errors of the
 * membership files
 */
export async function openIdentity(init: IdentityInit): Promise<Membership> {
  const { paths, privateKey, config, store, clock, cell, fatal } = init
  const membership = createMembership({
    privateKey,
    ...(await requireMembership(paths)),
    name: config.name,
    store,
    clock,
    fatal,
    asksPeers: true,
    loadsChain: true,
    revocations: await MeshRevocations.open(store, config.node.cell),
    ...(ROLES[config.node.role].cellConsensus === 'voter' ? { cell } : {}),
  })
  checkPlace(config, membership.self)
  return membership
}

/** The configured role and cell must match the membership, because every peer would disconnect otherwise. */
function checkPlace({ node }: Config, self: Member): void {
  for (const key of ['role', 'cell'] as const) {
    if (node[key] === self[key]) continue
    throw new CodedError(
      'E_CONFIG_INVALID',
      `node.${key} is ${node[key]}, but this node was admitted as ${self[key]}`,
      {
        hint: `run ${kairos(`config set node.${key} ${self[key]}`)}; to change the ${key}, join with a new ticket`,
      },
    )
  }
}
