// The chain lists only the newest revocations, so a node that is new or was away asks for the older ones.
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { peerIdSchema, revocations as agreedRevocations } from '../../../../consensus/cell-state/index.ts'
import { peerIdFromKey, type Member } from '../../../../protocols/admission/index.ts'
import { query } from '../../../../protocols/query/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs, jittered } from '../../../../protocols/shared/backoff.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { shuffled } from '../../../../protocols/shared/shuffled.ts'
import { bad, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { MAX_KEPT_OF_CELL, type Gap, type MeshRevocations, type Revoked } from './revocations.ts'

const PAGE_ROWS = 4096
const PAGE_MS = 30_000
const CHECK = 'revocations'

const question = z.object({ cell: z.string(), newest: z.string(), after: z.string() }).partial()
const row = z.object({ peerId: peerIdSchema, time: z.int().min(0) })

export class OlderRevocations {
  readonly #node: NodeContext
  readonly #kept: MeshRevocations
  readonly #stopped = new AbortController()
  #running: Promise<void> | undefined

  constructor(node: NodeContext, kept: MeshRevocations) {
    this.#node = node
    this.#kept = kept
  }

  start(): void {
    this.#kept.isUncertain = (member) => this.#closed().includes(member.cell) && this.#mayWait(member)
    this.#kept.onChange = () => {
      if (this.#gaps().length > 0) this.#running ??= this.#run().finally(() => (this.#running = undefined))
    }
    this.#kept.onChange()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
  }

  /** Answers the query `revocations`. It refuses rather than give a list that may be incomplete. */
  async *answer(params: unknown): AsyncGenerator<unknown> {
    const { cellState, membership } = this.#node
    const { cell = membership.self.cell, newest, after = '' } = question.safeParse(params).data ?? {}
    const kept = this.#kept.of(cell)
    const source = this.#isAgreed(cell) ? [...agreedRevocations(cellState!.tree)] : kept
    const isBehind = newest !== undefined && !source.some(({ peerId }) => peerId === newest)
    // A restored cell has lost revocations that the chain still lists, so a read must show that its state is current.
    if (isBehind && this.#isAgreed(cell)) {
      await cellState!.read()
      return yield* this.answer({ cell, after })
    }
    if (isBehind || this.#missing().includes(cell))
      throw new CodedError('E_QUERY_BUSY', `this node does not have all revocations of the cell ${cell} yet`)
    const times = new Map([...kept, ...source].map(({ peerId, time }) => [peerId, time]))
    const peerIds = [...times.keys()].filter((peerId) => peerId > after).sort()
    for (const peerId of peerIds.slice(0, PAGE_ROWS)) yield { peerId, time: times.get(peerId) }
  }

  checks(): Finding[] {
    const closed = this.#closed()
    const findings = this.#missing().map((cell) =>
      warning(
        CHECK,
        closed.includes(cell)
          ? `this node admits only the voters and relays of the cell ${cell}, because it lacks that cell’s older revocations`
          : `this node may admit nodes that the cell ${cell} revoked long ago`,
        `start a full node of ${cell}, which has the whole list`,
      ),
    )
    for (const { cell } of this.#node.chain.state.operators) {
      const count = this.#kept.countOf(cell)
      const message = `the cell ${cell} has revoked ${count} nodes; from ${MAX_KEPT_OF_CELL} on, other cells admit only its voters`
      if (count > 0.9 * MAX_KEPT_OF_CELL)
        findings.push((count < MAX_KEPT_OF_CELL ? warning : bad)(CHECK, message, 'let its other nodes join a new cell'))
    }
    return findings
  }

  #isAgreed(cell: string): boolean {
    return this.#node.cellState !== undefined && cell === this.#node.membership.self.cell
  }

  #gaps(): Gap[] {
    return this.#kept.gaps().filter(({ cell }) => !this.#isAgreed(cell))
  }

  /** A cell that has left the mesh cannot be asked, so what the others have kept of it is all that there is. */
  #missing(): string[] {
    return this.#gaps().flatMap(({ cell }) => (this.#membersOf(cell).length > 0 ? [cell] : []))
  }

  /**
   * The cells whose other nodes are refused until their revocations are here. A node that reaches no member of the chain refuses
   * nobody, because it needs every peer to find one.
   */
  #closed(): string[] {
    const { chain, network } = this.#node
    const missing = this.#missing()
    if (missing.length === 0) return []
    const connected = new Set(network.libp2p.getPeers().map(String))
    const members = chain.state.operators.flatMap(({ cell }) => this.#membersOf(cell))
    return members.some((peerId) => connected.has(peerId)) ? missing : []
  }

  /** The list comes from the members on the chain, and a relay may be the only way to them. */
  #mayWait({ peerId, cell, role }: Member): boolean {
    return role !== 'relay' && !this.#membersOf(cell).includes(peerId)
  }

  /** Peers that were admitted before the gap became known must wait too. */
  #hangUpUncertain(): void {
    const { network, membership } = this.#node
    const closed = this.#closed()
    for (const peer of network.libp2p.getPeers()) {
      const member = membership.member(peer)
      if (member !== undefined && closed.includes(member.cell) && this.#mayWait(member))
        network.libp2p.hangUp(peer).catch(() => undefined)
    }
  }

  #membersOf(cell: string): string[] {
    const members = this.#node.chain.state.operators.find((operator) => operator.cell === cell)?.members ?? []
    return shuffled(members.map(peerIdFromKey)).filter((peerId) => peerId !== this.#node.membership.self.peerId)
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped
    for (let round = 0; !signal.aborted && this.#gaps().length > 0; round++) {
      if (round > 0) await rest(jittered(backoffMs(round, 500, 60_000)), signal)
      await Promise.all(this.#gaps().map((gap) => this.#fill(gap)))
      if (!signal.aborted) this.#hangUpUncertain()
    }
  }

  /** This node trusts its own cell. Of another cell it asks every member, so that one of them cannot hide a revocation. */
  async #fill(gap: Gap): Promise<void> {
    const { membership } = this.#node
    let isFilled = false
    for (const peerId of this.#membersOf(membership.self.cell)) isFilled ||= await this.#ask(peerId, gap)
    if (!isFilled && gap.cell !== membership.self.cell)
      isFilled = (await Promise.all(this.#membersOf(gap.cell).map((peerId) => this.#ask(peerId, gap)))).includes(true)
    if (isFilled) membership.noteRevoked({ added: [], stored: this.#kept.close(gap) })
  }

  /** @returns whether the peer gave its whole list */
  async #ask(peerId: string, { cell, newest }: Gap): Promise<boolean> {
    const { network, membership, log } = this.#node
    const peer = peerIdFromString(peerId)
    try {
      for (let [after, count] = ['', 0]; count < MAX_KEPT_OF_CELL; count += PAGE_ROWS) {
        const signal = anySignal([this.#stopped.signal, AbortSignal.timeout(PAGE_MS)])
        if (network.libp2p.getConnections(peer).length === 0) await network.connect(peerId, signal)
        const page: Revoked[] = []
        const request = { what: 'revocations', params: { cell, newest, after } }
        for await (const one of query(network.libp2p, peer, request, { signal }))
          if (page.push({ ...row.parse(one), cell }) === PAGE_ROWS) break
        // Only the chain ends the membership of a node that it lists.
        const listed = new Set(this.#membersOf(cell))
        const taken = this.#kept.add(page.filter((one) => !listed.has(one.peerId)))
        const connected = new Set(network.libp2p.getPeers().map(String))
        membership.noteRevoked({ ...taken, added: taken.added.filter((one) => connected.has(one.peerId)) })
        await taken.stored
        if (page.length < PAGE_ROWS) break
        after = page.at(-1)!.peerId
      }
      return true
    } catch (error) {
      log.forComponent('kairos:revocations').debug('a peer gave no list', { peerId, cell, reason: messageOf(error) })
      return false
    }
  }
}
