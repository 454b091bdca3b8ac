import { randomBytes } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import type { PeerId } from '@libp2p/interface'
import { generationOf } from '../../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { Peers, shortName, Slices } from '../learn/index.ts'
import { checkPart, encrypt, totalsOf } from './elgamal.ts'
import type { Contribution, Draft, Share, Tally } from './formats.ts'
import * as routes from './peer-routes.ts'
import type { addToTally, openTally, TallyDocument } from './routes.ts'
import { checkTally, idOf, isSame, signAs } from './signatures.ts'
import {
  digestOf,
  nameOf,
  Trustee,
  type Answered,
  type Asked,
  type Step,
  type Steps,
  type StoredTally,
} from './trustee.ts'

const invalid = (message: string, hint?: string) => new CodedError('E_INVALID_INPUT', message, { hint })

/** This node's contribution, kept so that a repeated call sends the same ciphertexts. */
interface Sent {
  values: number[]
  contribution: Contribution
  expiresMs: number
}

export function documentOf({
  draft,
  contributors,
  isClosing,
  totals,
  decryption,
  opener,
  share,
}: StoredTally): TallyDocument {
  const { name, counters, trustees, expiresMs } = draft
  const isClosed = isSame(opener, share.signer) ? totals !== null : decryption !== null
  const state = isClosed ? 'closed' : isClosing ? 'closing' : 'open'
  const expires = new Date(expiresMs).toISOString()
  return {
    name: `${trustees[0]}/${name}`,
    state,
    counters,
    trustees,
    contributions: contributors.length,
    expires,
    totals,
  }
}

/** What an operator does with tallies: open, contribute and close. */
export class Tallies {
  readonly trustee: Trustee
  readonly #node: NodeContext
  readonly #peers: Peers
  readonly #lock = new KeyedLock()

  constructor(node: NodeContext) {
    const { membership, cellState } = node
    this.#node = node
    this.#peers = new Peers(node)
    this.trustee = new Trustee({
      store: node.store('tally'),
      privateKey: node.privateKey,
      mesh: membership.meshId,
      cell: membership.self.cell,
      now: node.clock.latest,
      generation: () => Buffer.from((cellState && generationOf(cellState.tree)?.id) ?? []).toString('hex'),
      cellOf: (peer) => this.#peers.cellOf(peer),
      memberCellOf: (peer) => membership.member(peer)?.cell,
    })
  }

  open(
    { name, counters, trustees: others, days }: ParamsOf<typeof openTally>,
    signal: AbortSignal,
  ): Promise<TallyDocument> {
    const { membership, clock, network } = this.#node
    if (membership.self.role !== 'full') throw new CodedError('E_NOT_IN_ROLE', 'only a full node can open a tally')
    const trustees = this.#peers.cellsNamed([membership.self.cell, ...others])
    if (trustees.length < 2)
      throw invalid(
        'a tally needs another operator as a trustee, because a single operator could read every contribution',
      )
    return this.#lock.run(`own ${name}`, signal, async () => {
      if (await this.#find(membership.self.cell, name, signal).catch(() => undefined))
        throw invalid(`this cell already has a tally called ${name}`, 'choose another name')
      const expiresMs = Math.round(clock.latest()) + days * 86_400_000
      const draft: Draft = { mesh: membership.meshId, name, nonce: randomBytes(16), counters, trustees, expiresMs }
      const nodes = trustees.map((cell, at) => (at === 0 ? [network.libp2p.peerId] : this.#peers.nodesOf(cell)))
      const shares = await Promise.all(nodes.map((peers, at) => this.#share(draft, trustees[at]!, peers, signal)))
      const tally = { draft, shares }
      // This node comes last, so that nobody finds a tally that another trustee does not have.
      for (let at = shares.length - 1; at >= 0; at--) await this.#ask(tally, at, 'seal', { tally }, signal)
      return documentOf(this.trustee.all.get(idOf(draft))!)
    })
  }

  async add({ tally: text, values, trustees: wanted }: ParamsOf<typeof addToTally>, signal: AbortSignal) {
    const [cell, name] = this.#split(text)
    const tally = await this.#find(cell, name, signal)
    if (tally === undefined)
      throw new CodedError('E_TALLY_UNKNOWN', `${cell} has no tally ${name}`, { hint: 'write it as CELL/NAME' })
    const { counters, trustees } = tally.draft
    const unknown = Object.keys(values).find((counter) => !counters.includes(counter))
    if (unknown !== undefined)
      throw invalid(`the tally has no counter ${unknown}`, `its counters are ${counters.join(', ')}`)
    if (!this.#peers.cellsNamed(wanted).every((one) => trustees.includes(one)))
      throw new CodedError('E_TALLY_REFUSED', `the trustees are only ${trustees.join(', ')}; nothing was sent`)
    const id = idOf(tally.draft)
    const numbers = counters.map((counter) => (Object.hasOwn(values, counter) ? values[counter]! : 0))
    const contribution = await this.#lock.run(nameOf(tally.draft), signal, () =>
      this.#contribution(tally, numbers, signal),
    )
    const receipt = await this.#ask(tally, 0, 'add', { id, contribution, receipt: null }, signal)
    if (receipt === null) throw new CodedError('E_TALLY_INVALID', `${cell} gave no receipt`)
    const request = { id, contribution, receipt }
    const sent = await Promise.allSettled(
      trustees.map((_, at) => at === 0 || this.#ask(tally, at, 'add', request, signal)),
    )
    return { name: `${cell}/${name}`, trustees, unreached: trustees.filter((_, at) => sent[at]!.status === 'rejected') }
  }

  close(text: string, signal: AbortSignal): Promise<TallyDocument> {
    const [cell, name] = this.#split(text)
    const id = cell === this.#node.membership.self.cell ? this.trustee.opened(name) : undefined
    if (id === undefined)
      throw new CodedError('E_TALLY_UNKNOWN', `this node has opened no tally ${text}`, {
        hint: 'close it on the node that opened it',
      })
    return this.#lock.run(`own ${name}`, signal, async () => {
      const held = (): StoredTally => this.trustee.all.get(id)!
      if (held().totals !== null) return documentOf(held())
      const tally = { draft: held().draft, shares: held().shares! }
      // The tally stays open unless every trustee is reachable and willing.
      const holdings = await Promise.all(tally.shares.map((_, at) => this.#ask(tally, at, 'holdings', { id }, signal)))
      await this.trustee.update(id, { isClosing: true })
      const decryptions = await Promise.all(holdings.map((signers, at) => this.#decrypt(held(), at, signers, signal)))
      await this.trustee.update(id, { totals: await totalsOf(held().sum!, decryptions, new Slices(signal)) })
      return documentOf(held())
    })
  }

  async sweep(): Promise<void> {
    const store = this.#node.store('tally')
    for await (const [key, value] of store.entries({ gt: 'sent/', lt: 'sent0' }))
      if (dagCbor.decode<Sent>(value).expiresMs < this.#node.clock.earliest()) await store.del(key)
    await this.trustee.sweep(this.#node.clock.earliest())
  }

  #split(text: string): [cell: string, name: string] {
    const at = text.lastIndexOf('/')
    const name = text.slice(at + 1)
    if (!shortName.safeParse(name).success) throw invalid(`${text} is not the name of a tally`, 'write it as CELL/NAME')
    return [at < 0 ? this.#node.membership.self.cell : this.#peers.cellsNamed([text.slice(0, at)])[0]!, name]
  }

  /** @returns undefined if all full nodes of the cell say that they have no such tally */
  async #find(cell: string, name: string, signal: AbortSignal): Promise<Tally | undefined> {
    const { membership, network } = this.#node
    const isOwn = cell === membership.self.cell && membership.self.role === 'full'
    let failure: unknown
    for (const peer of [...(isOwn ? [network.libp2p.peerId] : []), ...this.#peers.nodesOf(cell)]) {
      const tally = await this.#call(cell, peer, 'find', { name }, signal).catch(
        (error: unknown) => void (failure = error),
      )
      if (!tally) continue
      if (tally.draft.mesh !== membership.meshId || tally.draft.name !== name || tally.draft.trustees[0] !== cell)
        throw new CodedError('E_TALLY_INVALID', `${cell} answered with another tally`)
      await checkTally(tally, (one) => this.#peers.cellOf(one), new Slices(signal))
      return tally
    }
    if (failure !== undefined) throw failure
    return undefined
  }

  async #share(draft: Draft, cell: string, peers: PeerId[], signal: AbortSignal): Promise<Share> {
    let failure: unknown = new CodedError('E_PEER_UNREACHABLE', `no full node of ${cell} is known`)
    for (const peer of peers) {
      const share = await this.#call(cell, peer, 'share', { draft }, signal).catch(
        (error: unknown) => void (failure = error),
      )
      if (share !== undefined) return share
    }
    throw failure
  }

  async #contribution({ draft, shares }: Tally, values: number[], signal: AbortSignal): Promise<Contribution> {
    const { privateKey } = this.#node
    const [id, store, signer] = [idOf(draft), this.#node.store('tally'), privateKey.publicKey.raw]
    const stored = await store.get(`sent/${id}`)
    if (stored !== undefined) {
      const sent = dagCbor.decode<Sent>(stored)
      if (`${sent.values}` === `${values}`) return sent.contribution
      throw new CodedError('E_TALLY_REFUSED', 'this node has already contributed other values, which cannot be changed')
    }
    // The opener can give drafts of one name to different trustees, and the same values in several sums reveal them.
    const nameKey = `sent/${nameOf(draft)}`
    const named = await store.get(nameKey)
    if (named !== undefined && dagCbor.decode<Pick<Sent, 'expiresMs'>>(named).expiresMs >= this.#node.clock.earliest())
      throw new CodedError('E_TALLY_REFUSED', `this node has contributed to another tally called ${nameOf(draft)}`, {
        hint: 'nothing was sent; ask the opener for a tally with a new name',
      })
    const { a, b, proof } = await encrypt(
      values,
      shares.map(({ key }) => key),
      { id, signer },
      new Slices(signal),
    )
    const contribution = { a, b, proof, signer, signature: await signAs('contribution', privateKey, [id, a, b]) }
    const { expiresMs } = draft
    await store.batch([
      { type: 'put', key: `sent/${id}`, value: dagCbor.encode({ values, contribution, expiresMs } satisfies Sent) },
      { type: 'put', key: nameKey, value: dagCbor.encode({ expiresMs }) },
    ])
    return contribution
  }

  /** Passes on the contributions that a trustee has missed, and asks for its part of the decryption. */
  async #decrypt(
    { draft, shares, contributors, sum }: StoredTally,
    at: number,
    has: Uint8Array[],
    signal: AbortSignal,
  ) {
    const [id, tally] = [idOf(draft), { draft, shares: shares! }]
    for (const { signer } of contributors.filter((one) => !has.some((other) => isSame(one.signer, other)))) {
      const contribution = await this.trustee.contribution(id, signer)
      const receipt = await this.trustee.receiptFor(id, contribution)
      await this.#ask(tally, at, 'add', { id, contribution, receipt }, signal)
    }
    const decryption = await this.#ask(tally, at, 'decrypt', { id, sum: digestOf(sum) }, signal)
    await checkPart(decryption, sum!, { id, ...tally.shares[at]! }, new Slices(signal)).catch((error: unknown) => {
      throw blamed(draft.trustees[at]!, error)
    })
    return decryption
  }

  #ask<S extends Step>({ draft, shares }: Tally, at: number, step: S, asked: Asked<S>, signal: AbortSignal) {
    return this.#call(draft.trustees[at]!, peerOf(shares[at]!.signer), step, asked, signal)
  }

  async #call<S extends Step>(
    cell: string,
    peer: PeerId,
    step: S,
    asked: Asked<S>,
    signal: AbortSignal,
  ): Promise<Answered<S>> {
    try {
      if (peer.equals(this.#node.network.libp2p.peerId)) return await (this.trustee as Steps)[step](asked, peer, signal)
      // oxlint-disable-next-line import/namespace -- the type of the step names the exports
      return await callNode(this.#node, peer, routes[step], asked as never, { signal })
    } catch (error) {
      throw blamed(cell, error)
    }
  }
}

function blamed(cell: string, error: unknown): CodedError {
  const hint = error instanceof CodedError ? error.hint : undefined
  return new CodedError(codeOf(error), `${cell}: ${messageOf(error)}`, { hint, cause: error })
}
