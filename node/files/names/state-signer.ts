import {
  attestedOf,
  generationOf,
  isBusy,
  memberOf,
  revocations,
  root,
  sharedAt,
} from '../../../consensus/cell-state/index.ts'
import type { Mark } from '../../../consensus/cell-state/index.ts'
import { signedAttestationCodec, type MemberSignature } from '../../../consensus/chain/attestation-codec.ts'
import { MAX_REVOKED_AT_ONCE } from '../../../consensus/chain/limits.ts'
import { DOMAIN } from '../../../consensus/chain/signed-bytes.ts'
import { statementCodec } from '../../../consensus/chain/signed-state.ts'
import { compareBytes } from '../../../consensus/light/bytes.ts'
import { strictKeyFrom } from '../../../protocols/admission/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { peerIdOf, peerOf } from '../../../protocols/shared/peer-of-key.ts'
import { sign, verify } from '../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callNode } from '../../mesh/calls/index.ts'
import { beginSalting, provableAt, type AttestingState } from '../../mesh/cell/index.ts'
import type { AttestedStates } from './attested-states.ts'
import { signState } from './peer-routes.ts'

/** Readers make this node mark a state at most this often, because each mark is an entry in the log. */
const PACE_MS = 250
/** The same in a cell with many writes, where a mark makes every member fold them into its tree. */
const BUSY_PACE_MS = 5000
/** A member gets this long to apply a mark that it is asked to sign. */
const APPLY_MS = 1000
const SIGN_MS = 2500
/** A member that has restarted lacks the last mark, and signs only the next one. */
const ATTEMPTS = 3

interface Signing {
  mark: Mark
  members: string
  signed: Promise<Uint8Array>
}

/**
 * Has a majority of this cell sign its newest state when a reader asks for it, so that it needs no epoch. The members
 * sign a mark: the state right after an entry `epoch-attest`, which is the same for all of them.
 */
export class StateSigner {
  readonly #node: NodeContext
  readonly #cell: AttestingState
  readonly #states: AttestedStates
  #last: Signing | undefined
  #marking: Promise<void> | undefined
  #markedAt = -Infinity

  constructor(node: NodeContext, cell: AttestingState, states: AttestedStates) {
    this.#node = node
    this.#cell = cell
    this.#states = states
  }

  /**
   * Returns a signed state that has every change of shared data which the cell had acknowledged before the call.
   *
   * @param mayLag - a cell with many writes answers with a state of the last seconds, instead of waiting for the next
   * @throws {CodedError} E_NAME_UNPROVEN, E_NO_QUORUM
   */
  async newest(signal: AbortSignal, mayLag: boolean): Promise<Uint8Array> {
    const cell = this.#cell
    await cell.requireCurrent()
    if (!cell.lacksLeader) await cell.read()
    const isRecent = mayLag && isBusy(cell.tree) && this.#states.ageMs < BUSY_PACE_MS
    let wanted = isRecent ? 0 : sharedAt(cell.tree)
    for (let attempt = 1; ; attempt++) {
      const members = this.#recordedMembers()
      const { newest } = this.#states
      if (newest !== undefined && newest.index >= wanted && this.#isSigned(newest, members)) {
        const signed = await this.#last!.signed.catch(() => undefined)
        if (signed !== undefined) return signed
      }
      const signers = this.#requireSigners(members)
      const mark = await this.#markFrom(wanted, signal)
      try {
        return await this.#signed(mark, members, signers)
      } catch (error) {
        if (attempt === ATTEMPTS || codeOf(error) !== 'E_NAME_UNPROVEN') throw error
        wanted = mark.index + 1
      }
    }
  }

  /** Signs a mark for another member. It signs only what this node has derived from its own log. */
  async sign(index: number, signal: AbortSignal): Promise<Uint8Array> {
    await this.#states.reach(index, anySignal([signal, AbortSignal.timeout(APPLY_MS)]))
    const mark = this.#states.at(index)
    if (mark === undefined) throw new CodedError('E_NAME_UNPROVEN', 'this member does not have that state')
    return sign(this.#node.privateKey, DOMAIN.state, await this.#bodyOf(mark))
  }

  #recordedMembers(): readonly Uint8Array[] {
    const { chain, membership } = this.#node
    const operator = chain.state.operators.find(({ cell }) => cell === membership.self.cell)
    if (operator !== undefined && operator.generation === generationOf(this.#cell.tree)?.number) return operator.members
    const why =
      operator === undefined ? 'has no seat in the mesh' : 'was restored, and the mesh has not approved that yet'
    throw new CodedError('E_NAME_UNPROVEN', `the cell ${why}`)
  }

  #requireSigners(members: readonly Uint8Array[]): Uint8Array[] {
    const { network, membership } = this.#node
    const signers = members.filter(
      (key) =>
        peerIdOf(key) === membership.self.peerId ||
        (network.libp2p.getConnections(peerOf(key)).length > 0 && membership.member(peerIdOf(key)) !== undefined),
    )
    if (signers.length * 2 > members.length) return signers
    const message = `only ${signers.length} of the ${members.length} members that sign for the cell can be reached`
    throw new CodedError('E_NO_QUORUM', message)
  }

  async #markFrom(index: number, signal: AbortSignal): Promise<Mark> {
    for (;;) {
      const { newest } = this.#states
      if (newest !== undefined && newest.index >= index) return newest
      signal.throwIfAborted()
      await (this.#marking ??= this.#mark(index).finally(() => (this.#marking = undefined)))
    }
  }

  /** It repeats the last attestation's epoch and T, which only the leader may move on. */
  async #mark(index: number): Promise<void> {
    const [cell, { stopping }] = [this.#cell, this.#node.api]
    const pauseMs = this.#markedAt + (isBusy(cell.tree) ? BUSY_PACE_MS : PACE_MS) - performance.now()
    if (pauseMs > 0) await sleep(pauseMs, stopping)
    if (cell.lacksLeader) throw new CodedError('E_NO_QUORUM', 'the cell has no leader')
    this.#markedAt = performance.now()
    if ((cell.newestAttested?.index ?? -1) < index) {
      await beginSalting(cell)
      const { epoch, t } = attestedOf(cell.tree) ?? { epoch: this.#node.chain.state.height, t: null }
      await cell.submit({ type: 'epoch-attest', epoch, t: t && [...t] }).catch((error: unknown) => {
        // The leader has just attested a later epoch, and that mark serves as well.
        if (codeOf(error) !== 'E_EPOCH_OLD') throw error
      })
    }
    await this.#states.reach(index, anySignal([stopping, AbortSignal.timeout(BUSY_PACE_MS)]))
  }

  #isSigned(mark: Mark, members: readonly Uint8Array[]): boolean {
    return this.#last?.mark.index === mark.index && this.#last.members === members.join()
  }

  #signed(mark: Mark, members: readonly Uint8Array[], signers: Uint8Array[]): Promise<Uint8Array> {
    if (this.#isSigned(mark, members)) return this.#last!.signed
    const signing = { mark, members: members.join(), signed: this.#collect(mark, members.length, signers) }
    signing.signed.catch(() => this.#last === signing && (this.#last = undefined))
    this.#last = signing
    return signing.signed
  }

  /** Resolves with the first majority, so that a slow member holds nobody up. */
  async #collect(mark: Mark, total: number, signers: Uint8Array[]): Promise<Uint8Array> {
    const { membership, api } = this.#node
    const [body, signal] = [await this.#bodyOf(mark), anySignal([api.stopping, AbortSignal.timeout(SIGN_MS)])]
    const [signatures, majority] = [[] as MemberSignature[], Promise.withResolvers<void>()]
    const ask = async (key: Uint8Array): Promise<void> => {
      const signature =
        peerIdOf(key) === membership.self.peerId
          ? await this.sign(mark.index, signal)
          : await callNode(this.#node, peerOf(key), signState, { index: mark.index }, { signal })
      if (!verify(key, DOMAIN.state, body, signature)) return
      if (signatures.push([key, signature]) * 2 > total) majority.resolve()
    }
    const answers = await Promise.race([majority.promise, Promise.allSettled(signers.map(ask))])
    if (signatures.length * 2 > total)
      return signedAttestationCodec.encode({ a: body, s: signatures.toSorted((a, b) => compareBytes(a[0], b[0])) })
    const lacksMark = answers?.some((one) => one.status === 'rejected' && codeOf(one.reason) === 'E_NAME_UNPROVEN')
    throw new CodedError(
      lacksMark ? 'E_NAME_UNPROVEN' : 'E_NO_QUORUM',
      `only ${signatures.length} of the ${total} members that sign for the cell have signed its state`,
    )
  }

  async #bodyOf(mark: Mark): Promise<Uint8Array> {
    const { state, tree } = await provableAt(this.#cell, mark)
    const revoked = [...revocations(state)]
      .filter(({ peerId }) => memberOf(state, peerId) !== undefined)
      .sort((a, b) => a.time - b.time)
      .slice(-MAX_REVOKED_AT_ONCE)
    return statementCodec.encode({
      mesh: this.#node.chain.state.mesh,
      cell: this.#node.membership.self.cell,
      generation: generationOf(state)?.number ?? 0,
      epoch: attestedOf(state)?.epoch ?? 0,
      index: mark.index,
      root: root(tree).bytes,
      revoked: revoked.map(({ peerId }) => strictKeyFrom(peerId)).sort(compareBytes),
    })
  }
}
