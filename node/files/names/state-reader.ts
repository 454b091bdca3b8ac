import type { PeerId } from '@libp2p/interface'
import { isBeyondTrust } from '../../../consensus/chain/age.ts'
import { isAfter, judgeState, newestKnown, statementCodec } from '../../../consensus/chain/signed-state.ts'
import type { CellVersion, StateStatement, StateVerdict } from '../../../consensus/chain/signed-state.ts'
import type { Operator } from '../../../consensus/chain/types.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { shuffled } from '../../../protocols/shared/shuffled.ts'
import { verify } from '../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callNode } from '../../mesh/calls/index.ts'
import { isOutOfMesh, startStopwatch } from '../../mesh/cell/index.ts'
import { fullNodesOf } from '../../mesh/membership/index.ts'
import { askState } from './peer-routes.ts'

/** Members that are asked one after the other, and how long each may take. */
export const MAX_ASKED = 4
export const TIMEOUT_MS = 5_000
/** A cell is asked for its newest state at most this often, because one page is made of many files below one name. */
export const REUSED_MS = 100
/** A reader that is behind the cell gets this long to fetch the epochs. */
const CATCH_UP_MS = 3_000

const REFUSALS: Record<NonNullable<StateVerdict['refusal']>, string> = {
  malformed: 'its answer is no signed state of that cell',
  future: 'it names an epoch that this node does not have',
  generation: 'the cell was restored, and the mesh has not approved that yet',
  expired: 'the last epoch is older than the trusting period, so the members of the cell may have changed',
  older: 'it offers an older state than this node has read',
  minority: 'no majority of its members has signed its state',
}

/** A question about the newest state of a cell. */
export interface StateQuestion<T> {
  cell: string
  signal: AbortSignal
  /** The answer may come from a chain that is too old to be trusted. */
  stale: boolean
  /** Asks a member for a proof, and checks it against the root of this version. It must have no other effect. */
  prove(peer: PeerId, version: CellVersion): Promise<T>
  /** Words the error if no member has answered. */
  failure(why: string): Error
}

type ReaderNode = Pick<NodeContext, 'chain' | 'network' | 'membership' | 'clock' | 'store' | 'cellState' | 'refusals'>

/** Reads from the newest state that a majority of a cell has signed, and never from an older one than before. */
export class StateReader {
  readonly #node: ReaderNode
  readonly #accepted = new Map<string, CellVersion | undefined>()
  /** The member that has last answered for a cell, and how long ago it was asked. */
  readonly #asked = new Map<string, { peer: PeerId; ageMs: () => number }>()
  readonly #storing = new Semaphore(1)

  constructor(node: ReaderNode) {
    this.#node = node
  }

  /** @throws {CodedError} E_CELL_UNKNOWN */
  operator(cell: string): Operator {
    const { operators } = this.#node.chain.state
    const found = operators.find((one) => one.cell === cell)
    if (found !== undefined) return found
    throw new CodedError('E_CELL_UNKNOWN', `the mesh has no cell ${cell}`, {
      hint: `the cells are ${operators.map((one) => one.cell).join(', ')}`,
    })
  }

  /** Returns the version below which this node reads nothing. */
  known(cell: string): CellVersion | undefined {
    return newestKnown(this.operator(cell), this.#acceptedOf(cell))
  }

  isConnected(cell: string): boolean {
    const asked = this.#asked.get(cell)
    if (asked !== undefined && this.#isConnected(asked.peer)) return true
    return fullNodesOf(this.#node, cell).some((peer) => this.#isConnected(peer))
  }

  judge(cell: string, signed: Uint8Array): StateVerdict {
    const { chain, clock, membership } = this.#node
    return judgeState(signed, {
      state: chain.state,
      operator: this.operator(cell),
      accepted: this.#acceptedOf(cell),
      now: clock.latest(),
      isRevoked: (key) => membership.isRevoked(peerIdOf(key), cell),
      verify,
    })
  }

  /** @throws {CodedError} E_CELL_UNKNOWN, or the question's failure */
  async read<T>(question: StateQuestion<T>): Promise<T> {
    const { cell, signal } = question
    const [reasons, unsigned, outdated] = [[] as unknown[], [] as PeerId[], [] as PeerId[]]
    const [last, asked] = [this.known(cell), this.#asked.get(cell)]
    if (asked !== undefined && asked.ageMs() < REUSED_MS && last !== undefined && last === this.#acceptedOf(cell)) {
      const proved = await question.prove(asked.peer, last).then(
        (value) => ({ value }),
        () => undefined,
      )
      if (proved !== undefined) return proved.value
    }
    for (const peer of this.#inOrder(cell)) {
      // Most states are known already, so the proof is asked for at the same time.
      const known = this.known(cell)
      const guess = known && this.#isConnected(peer) ? question.prove(peer, known) : undefined
      guess?.catch(() => undefined)
      let version: CellVersion | undefined
      try {
        const ageMs = startStopwatch()
        version = await this.#newest(peer, cell, signal)
        this.#asked.set(cell, { peer, ageMs })
        const isGuessed = guess !== undefined && equalBytes(known!.root, version.root)
        return await (isGuessed ? guess : question.prove(peer, version))
      } catch (error) {
        signal.throwIfAborted()
        // A member of release 0.9.0 signs only for the chain, so the others may know a newer state.
        if (version === undefined && codeOf(error) === 'E_MEMBER_OUTDATED') {
          outdated.push(peer)
          continue
        }
        reasons.push(error)
        if (version === undefined && !/^E_(PEER_UNREACHABLE|ABORTED)$/.test(codeOf(error))) unsigned.push(peer)
      }
    }
    // A cell that cannot sign may still prove what is known, and its members refuse if that has been replaced.
    for (const peer of [...unsigned, ...outdated]) {
      try {
        return await question.prove(peer, await this.#fallBack(question))
      } catch (error) {
        signal.throwIfAborted()
        reasons.push(error)
      }
    }
    const reason = reasons.find((one) => codeOf(one) !== 'E_PEER_UNREACHABLE') ?? reasons[0]
    const failure = question.failure(reason === undefined ? 'none of its members is known' : messageOf(reason))
    const own = this.#node.membership.self.cell
    if (cell === own || !isOutOfMesh(this.#node)) throw failure
    throw new CodedError(codeOf(failure), `this cell, ${own}, has left the mesh, so ${cell} no longer answers it`, {
      hint: `${kairos('doctor')} says how to return`,
    })
  }

  /** The order is random, so that a member which withholds a new state is not asked first every time. */
  #inOrder(cell: string): PeerId[] {
    const others = fullNodesOf(this.#node, cell).filter((peer) => `${peer}` !== this.#node.membership.self.peerId)
    return shuffled(others)
      .sort((a, b) => Number(this.#isConnected(b)) - Number(this.#isConnected(a)))
      .slice(0, MAX_ASKED)
  }

  #isConnected(peer: PeerId): boolean {
    return this.#node.network.libp2p.getConnections(peer).length > 0
  }

  async #newest(peer: PeerId, cell: string, ended: AbortSignal): Promise<CellVersion> {
    const signal = anySignal([ended, AbortSignal.timeout(TIMEOUT_MS)])
    const signed = await callNode(this.#node, peer, askState, {}, { signal })
    let verdict = this.judge(cell, signed)
    if (verdict.refusal === 'future') {
      await this.#node.chain.reach(verdict.statement.epoch, anySignal([ended, AbortSignal.timeout(CATCH_UP_MS)]))
      verdict = this.judge(cell, signed)
    }
    if (verdict.refusal !== undefined) throw new CodedError('E_NAME_UNPROVEN', REFUSALS[verdict.refusal])
    return this.#accept(verdict.statement)
  }

  /** The chain's version is stored too, because a light node may lose its last epochs in a crash. */
  async #fallBack({ cell, stale }: StateQuestion<unknown>): Promise<CellVersion> {
    const [known, { chain, clock }] = [this.known(cell), this.#node]
    if (isBeyondTrust(clock.latest() - chain.state.time, chain.state.policy) && !stale)
      throw new CodedError('E_NAME_UNPROVEN', REFUSALS.expired)
    if (known === undefined) throw new CodedError('E_NAME_UNPROVEN', 'it has not attested any state yet')
    return this.#accept({ ...known, mesh: chain.state.mesh, cell })
  }

  #acceptedOf(cell: string): CellVersion | undefined {
    return this.#accepted.getOrInsertComputed(cell, () => {
      const stored = this.#node.store('cell-versions').getSync(cell)
      return stored && statementCodec.decode(stored)
    })
  }

  async #accept(statement: StateStatement): Promise<CellVersion> {
    const { cell } = statement
    const isNew = (): boolean => {
      const before = this.#acceptedOf(cell)
      if (before === undefined || statement.generation > before.generation || isAfter(statement, before)) return true
      // The chain's word replaces a forgery at the same place, and a statement adds its revocations to the chain's word.
      const differs = !equalBytes(statement.root, before.root) || statement.revoked.length > before.revoked.length
      return differs && !isAfter(before, statement)
    }
    if (isNew())
      await this.#storing.run(async () => {
        if (!isNew()) return
        await this.#node.store('cell-versions').put(cell, statementCodec.encode(statement))
        this.#accepted.set(cell, statement)
      })
    return statement
  }
}
