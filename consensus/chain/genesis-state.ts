import { CodedError } from '../../protocols/shared/errors.ts'
import { FOUNDING_VALIDATORS, foundingValidators, powersOf } from '../light/powers.ts'
import { DEFAULT_TRUSTING_MS } from '../light/skip.ts'
import { keyOfPeerId } from '../light/text.ts'
import { IDLE_FACTOR } from './pace.ts'
import { OWNERS_VERSION } from './sites.ts'
import type { MeshState, Operator, Policy } from './types.ts'
import { inOrder } from './validators.ts'

/** The part of a genesis (`protocols/admission`) from which the chain's first state is made. */
export interface GenesisLike {
  /** Version 2 starts with the arithmetic `sites`, version 3 also with summaries, and version 4 with all of today's rules. */
  readonly version: number
  readonly reference?: Policy['reference']
  readonly created: number
  readonly collapseThreshold: number
  readonly epochMs: number
  readonly idleEpochMs?: number
  readonly operators: readonly {
    readonly name: string
    readonly cell: string
    readonly weight: number
    readonly founders: readonly { readonly peerId: string; readonly role: string }[]
  }[]
}

/**
 * The state that the first epoch follows on: the founders that are full nodes are their operators' members and, up to
 * seven of an operator, its validators.
 *
 * @param mesh - CID of the genesis, 36 bytes
 * @throws {CodedError} E_KEY_WEAK for a peer id that carries no ed25519 key
 */
export function genesisState(genesis: GenesisLike, mesh: Uint8Array): MeshState {
  const operators = genesis.operators
    .map(({ name, cell, weight, founders }): Operator => {
      const full = founders.filter(({ role }) => role === 'full')
      const members = inOrder(full.map(({ peerId }) => keyOf(peerId)))
      const validators = foundingValidators(members, genesis.operators.length)
      return { name, cell, weight, members, validators, attested: undefined }
    })
    .sort((a, b) => (a.cell < b.cell ? -1 : 1))
  const validators = powersOf(operators)
  return {
    mesh,
    height: 0,
    time: genesis.created,
    head: mesh,
    operators,
    lastValidators: [],
    validators,
    nextValidators: validators,
    reporters: [],
    policy: firstPolicy(genesis),
    ...(genesis.reference === 'mesh' && { reference: { used: 'mesh', next: 'mesh' } }),
    ...(genesis.version >= 4 && { version: OWNERS_VERSION }),
    motions: [],
    revoked: [],
    out: [],
  }
}

function firstPolicy({ version, reference = 'auto', epochMs, idleEpochMs, collapseThreshold }: GenesisLike): Policy {
  return {
    epochMs,
    idleEpochMs: idleEpochMs ?? epochMs * IDLE_FACTOR,
    trustingMs: DEFAULT_TRUSTING_MS,
    collapseThreshold: Math.min(2 ** 30 - 1, Math.max(1, Math.round(collapseThreshold * 2 ** 30))),
    maxValidators: FOUNDING_VALIDATORS,
    doubleVote: 'remove',
    ...(version >= 2 && { arithmetic: 'sites' }),
    ...(version >= 3 && { summaries: true }),
    ...(version >= 4 && { reference, events: true, clocks: true, version: OWNERS_VERSION }),
  }
}

/** @returns the raw ed25519 key that a peer id carries */
export function keyOf(peerId: string): Uint8Array {
  const key = keyOfPeerId(peerId)
  if (key !== undefined) return key
  throw new CodedError('E_KEY_WEAK', `${peerId} is not the peer id of an ed25519 key`)
}
