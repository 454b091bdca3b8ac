import { sha256 } from '../../protocols/shared/sha256.ts'
import { equalBytes } from '../light/bytes.ts'
import type { Equivocation } from '../../wasm/bft/types.ts'
import { applyAttestation } from './attestations.ts'
import { openAttestation } from './attestation-codec.ts'
import { hex } from './cid.ts'
import { openCommand } from './command-codec.ts'
import { Draft } from './draft.ts'
import { applyEvidence } from './evidence.ts'
import { evidenceCodec, evidenceOf } from './evidence-codec.ts'
import { applyCommand, holdsFrom } from './governance.ts'
import { cidOfSet } from './set-codec.ts'
import { TRUSTED, type Signatures } from './signed-bytes.ts'
import type { BlockExtras } from './transition.ts'
import type { Attestation, MeshState, Operator } from './types.ts'

const MAX_COMMANDS_HELD = 128
const MAX_COMMANDS_OF_AUTHOR = 16
const MAX_EVIDENCE_HELD = 64
/** Evidence that blocks have carried, where the policy leaves its author in: it is not proposed again. */
const MAX_NOTED = 256
/** How soon a carried motion must hold for the mesh not to idle. */
const SOON = 3
/** A cell attests at least once in this many epochs, also when nothing has changed. */
export const MAX_SILENCE = 60

/**
 * A bounded pool of items that wait for a block. Each is checked on entry, so that its submitter learns why it is
 * refused.
 */
export class PendingPool {
  readonly #signatures: Signatures
  #state: MeshState
  #commands: readonly { readonly bytes: Uint8Array; readonly by: Uint8Array }[] = []
  /** by cell */
  readonly #attestations = new Map<string, { bytes: Uint8Array; attestation: Attestation }>()
  #evidence = new Map<string, Uint8Array>()
  readonly #noted = new Set<string>()

  constructor(state: MeshState, signatures: Signatures) {
    this.#state = state
    this.#signatures = signatures
  }

  /** @returns a code when the command is not taken: by the rules of the chain, E_GOVERNANCE_PENDING, E_GOVERNANCE_BUSY */
  putGovernance(bytes: Uint8Array): string | undefined {
    const opened = openCommand(this.#state.mesh, bytes)
    if (typeof opened === 'string') return opened
    if (this.#commands.some((each) => equalBytes(each.bytes, bytes))) return 'E_GOVERNANCE_PENDING'
    const { by } = opened.command
    const ofAuthor = this.#commands.filter((each) => equalBytes(each.by, by)).length
    if (this.#commands.length >= MAX_COMMANDS_HELD || ofAuthor >= MAX_COMMANDS_OF_AUTHOR) return 'E_GOVERNANCE_BUSY'
    const code = applyCommand(this.#drafted(), bytes, this.#signatures)
    if (code === undefined) this.#commands = [...this.#commands, { bytes, by }]
    return code
  }

  /**
   * Keeps the newest attestation of each cell.
   * @returns a code when it is not taken: by the rules of the chain, E_ATTESTATION_STALE
   */
  putAttestation(bytes: Uint8Array): string | undefined {
    const opened = openAttestation(this.#state.mesh, bytes)
    if (typeof opened === 'string') return opened
    const { attestation } = opened
    const held = this.#attestations.get(attestation.cell)?.attestation
    if (held !== undefined && !isLater(attestation, held)) return 'E_ATTESTATION_STALE'
    const { height } = this.#state
    // Its cell may have seen the epoch that it speaks of a moment before this node does.
    const isEarly = attestation.epoch === height + 1
    const state = isEarly ? { ...this.#state, height: height + 1 } : this.#state
    const code = applyAttestation(new Draft(state), bytes, this.#signatures)
    if (code === undefined) this.#attestations.set(attestation.cell, { bytes, attestation })
    return code
  }

  /** Two messages whose signatures the engine has checked. */
  putEvidence(found: Equivocation): void {
    const evidence = evidenceOf(found)
    if (evidence === undefined || this.#evidence.size >= MAX_EVIDENCE_HELD) return
    const bytes = evidenceCodec.encode(evidence)
    const name = hex(sha256(bytes))
    if (!this.#noted.has(name)) this.#evidence.set(name, bytes)
  }

  /** After an epoch: forgets what it carried, and what cannot go into a block any more. */
  enter(state: MeshState, block: BlockExtras): void {
    this.#state = state
    for (const bytes of block.evidence) this.#note(hex(sha256(bytes)))
    const draft = new Draft(state)
    this.#commands = this.#commands.filter(({ bytes }) => applyCommand(draft, bytes, TRUSTED) === undefined)
    for (const [cell, { bytes }] of this.#attestations) {
      if (applyAttestation(new Draft(state), bytes, TRUSTED) !== undefined) this.#attestations.delete(cell)
    }
    const isOfUse = (bytes: Uint8Array): boolean => {
      const code = applyEvidence(new Draft(state), bytes, TRUSTED)
      return code === undefined || (code === 'E_EVIDENCE_HEIGHT' && evidenceCodec.decode(bytes).height > state.height)
    }
    this.#evidence = new Map([...this.#evidence].filter(([, bytes]) => isOfUse(bytes)))
  }

  /** All pending items. The builder of a block leaves out those that are not valid in it. */
  get all(): BlockExtras {
    return {
      attestations: [...this.#attestations.values()].map(({ bytes }) => bytes),
      governance: this.#commands.map(({ bytes }) => bytes),
      evidence: [...this.#evidence.values()],
    }
  }

  /** Whether anything would change the state of the chain: not when a cell only repeats its last attestation. */
  get isBusy(): boolean {
    const { validators, nextValidators, motions, height } = this.#state
    return (
      this.#commands.length > 0 ||
      this.#evidence.size > 0 ||
      [...this.#attestations.values()].some(({ attestation }) => this.#isNews(attestation)) ||
      !equalBytes(cidOfSet(validators), cidOfSet(nextValidators)) ||
      motions.some((motion) => {
        const from = holdsFrom(motion)
        return from !== undefined && from > height && from <= height + SOON
      })
    )
  }

  #drafted(): Draft {
    const draft = new Draft(this.#state)
    for (const { bytes } of this.#commands) applyCommand(draft, bytes, TRUSTED)
    return draft
  }

  #isNews(attestation: Attestation): boolean {
    const { cell, epoch, revoked } = attestation
    const known = this.#state.operators.find((operator) => operator.cell === cell)
    if (known === undefined || revoked.length > 0 || !isSame(attestation, known)) return true
    // A cell that attests before it must has changed something that other cells read, such as a name.
    return known.attested !== undefined && epoch - known.attested.epoch < MAX_SILENCE
  }

  #note(name: string): void {
    this.#evidence.delete(name)
    this.#noted.add(name)
    if (this.#noted.size > MAX_NOTED) this.#noted.delete(this.#noted.values().next().value!)
  }
}

function isLater(a: Attestation, b: Attestation): boolean {
  return a.epoch > b.epoch || (a.epoch === b.epoch && a.index > b.index)
}

function isSame({ members, validators, t, sites = [], hasSites }: Attestation, known: Operator): boolean {
  const areEqual = (a: readonly Uint8Array[], b: readonly Uint8Array[]): boolean =>
    a.length === b.length && a.every((key, at) => equalBytes(key, b[at]!))
  const last = known.attested?.t ?? null
  const isSameT = t === null ? last === null : last !== null && t[0] === last[0] && t[1] === last[1]
  return (
    isSameT &&
    hasSites === known.hasSites &&
    areEqual(members, known.members) &&
    areEqual(validators, known.validators) &&
    areEqual(sites, known.sites ?? [])
  )
}
