import * as dagCbor from '@ipld/dag-cbor'
import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { Slices } from '../learn/index.ts'
import type { DocumentOf, ParamsOf } from '../../../base/http/route.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { addCiphertexts, checkCiphertexts, decryptPart, newSecret, shareOf, type Ciphertexts } from './elgamal.ts'
import { MAX_CONTRIBUTIONS, type Contribution, type Decryption, type Draft, type Share, type Tally } from './formats.ts'
import type * as routes from './peer-routes.ts'
import { checkTally, idOf, isSame, requireSigned, signAs } from './signatures.ts'

const MIN_CONTRIBUTIONS = 3
/** The opener knows its own contributions, so it could subtract them from a sum with only one other operator. */
const MIN_OTHER_OPERATORS = 2
const MAX_OPEN_PER_CELL = 64
const MAX_KEPT_PER_CELL = 1024
const MAX_AHEAD_MS = 91 * 86_400_000

/** What a trustee stores about a tally. */
export interface StoredTally {
  draft: Draft
  /** The node that opened the tally. */
  opener: Uint8Array
  generation: string
  /** It is dropped at the one decryption. */
  secret: Uint8Array | null
  share: Share
  /** Null until the opener has sent the keys of all trustees. */
  shares: Share[] | null
  /** `cell` is the contributor's operator, if it was known when the contribution came. */
  contributors: { signer: Uint8Array; isDirect: boolean; cell?: string }[]
  sum: Ciphertexts | null
  /** Only the opener uses these two. */
  isClosing: boolean
  totals: (number | null)[] | null
  decryption: Decryption | null
}

export interface TrusteeInit {
  store: Sublevel
  privateKey: Ed25519PrivateKey
  mesh: string
  cell: string
  now(): number
  /** Changes when the cell is restored or recovered. */
  generation(): string
  /** The cell of which a peer is a full node. */
  cellOf(peer: PeerId): string | undefined
  /** The cell of any member that this node knows, also of a light node. */
  memberCellOf?(peer: PeerId): string | undefined
}

export type Step = keyof typeof routes
export type Asked<S extends Step> = ParamsOf<(typeof routes)[S]>
export type Answered<S extends Step> = DocumentOf<(typeof routes)[S]>
export type Steps = {
  [S in Step]: (asked: Asked<S>, peer: PeerId, signal: AbortSignal) => Answered<S> | Promise<Answered<S>>
}

const refused = (message: string, hint?: string) => new CodedError('E_TALLY_REFUSED', message, { hint })
const keyOf = (id: string, signer: Uint8Array): string => `given/${id}/${signer.toHex()}`
export const nameOf = ({ trustees, name }: Draft): string => `${trustees[0]}/${name}`
export const digestOf = (sum: Ciphertexts | null): Uint8Array => sha256(encode(sum))

/** Keeps one share of each tally's key, and uses it for one sum only. */
export class Trustee implements Steps {
  readonly all = new Map<string, StoredTally>()
  readonly #init: TrusteeInit
  readonly #own: Uint8Array
  /** Its keys are the names of tallies, because a decision about one draft depends on the others of that name. */
  readonly #lock = new KeyedLock()

  constructor(init: TrusteeInit) {
    this.#init = init
    this.#own = init.privateKey.publicKey.raw
  }

  async load(): Promise<void> {
    for await (const [, value] of this.#init.store.entries({ gt: 'held/', lt: 'held0' })) {
      const held = dagCbor.decode<StoredTally>(value)
      this.all.set(idOf(held.draft), held)
    }
  }

  /** Finds a tally that this node has opened. */
  opened(name: string): string | undefined {
    const isMeant = ({ draft, opener, shares }: StoredTally) =>
      draft.name === name && shares !== null && isSame(opener, this.#own) && draft.expiresMs >= this.#init.now()
    return [...this.all].find(([, held]) => isMeant(held))?.[0]
  }

  find({ name }: Asked<'find'>): Tally | null {
    const held = this.all.get(this.opened(name) ?? '')
    return held === undefined ? null : { draft: held.draft, shares: held.shares! }
  }

  share({ draft }: Asked<'share'>, peer: PeerId, signal: AbortSignal): Promise<Share> {
    const share = () => this.#lock.run(nameOf(draft), signal, () => this.#share(draft, peer, new Slices(signal)))
    return this.#lock.run('share', signal, share)
  }

  add(asked: Asked<'add'>, peer: PeerId, signal: AbortSignal): Promise<Uint8Array | null> {
    return this.#locked(asked.id, signal, (held) => this.#add(held, asked, peer.publicKey!.raw, new Slices(signal)))
  }

  seal({ tally }: Asked<'seal'>, peer: PeerId, signal: AbortSignal): Promise<null> {
    return this.#forOpener(idOf(tally.draft), peer, signal, (held) => this.#seal(held, tally, new Slices(signal)))
  }

  holdings({ id }: Asked<'holdings'>, peer: PeerId, signal: AbortSignal): Promise<Uint8Array[]> {
    return this.#forOpener(id, peer, signal, async (held) => {
      // Refusing here keeps the tally open, because the opener stops taking contributions before it asks to decrypt.
      this.#requireSafeSum(held)
      return held.contributors.map(({ signer }) => signer)
    })
  }

  decrypt(asked: Asked<'decrypt'>, peer: PeerId, signal: AbortSignal): Promise<Decryption> {
    return this.#forOpener(asked.id, peer, signal, (held) => this.#decrypt(held, asked, new Slices(signal)))
  }

  update(id: string, changes: Partial<StoredTally>): Promise<void> {
    return this.#lock.run(nameOf(this.#held(id).draft), undefined, () => this.#save({ ...this.#held(id), ...changes }))
  }

  async contribution(id: string, signer: Uint8Array): Promise<Contribution> {
    return dagCbor.decode((await this.#init.store.get(keyOf(id, signer)))!)
  }

  receiptFor(id: string, { signer, a, b }: Contribution): Promise<Uint8Array> {
    return signAs('receipt', this.#init.privateKey, [id, signer, a, b])
  }

  async sweep(now = this.#init.now()): Promise<void> {
    for (const [id, { draft }] of this.all) {
      if (draft.expiresMs >= now) continue
      await this.#lock.run(nameOf(draft), undefined, () => this.#drop(id))
    }
  }

  async #locked<T>(id: string, signal: AbortSignal, work: (held: StoredTally) => Promise<T>): Promise<T> {
    return this.#lock.run(nameOf(this.#held(id).draft), signal, () => work(this.#held(id)))
  }

  #forOpener<T>(id: string, peer: PeerId, signal: AbortSignal, work: (held: StoredTally) => Promise<T>): Promise<T> {
    return this.#locked(id, signal, async (held) => {
      if (isSame(peer.publicKey!.raw, held.opener)) return work(held)
      throw new CodedError('E_FORBIDDEN', 'only the node that opened the tally may ask that')
    })
  }

  async #drop(id: string): Promise<void> {
    const given = this.all.get(id)?.contributors.map(({ signer }) => keyOf(id, signer)) ?? []
    await this.#init.store.batch([`held/${id}`, ...given].map((key) => ({ type: 'del', key })))
    this.all.delete(id)
  }

  /** The other drafts of the same name that have not expired. */
  #rivalsOf(draft: Draft): StoredTally[] {
    const isRival = (other: Draft) => nameOf(other) === nameOf(draft) && other.expiresMs >= this.#init.now()
    const id = idOf(draft)
    return [...this.all].flatMap(([other, held]) => (other !== id && isRival(held.draft) ? [held] : []))
  }

  #operatorOf(signer: Uint8Array): string | undefined {
    return this.#init.cellOf(peerOf(signer)) ?? this.#init.memberCellOf?.(peerOf(signer))
  }

  /** Only direct contributions count, because the opener could make up those that it passes on. */
  #requireSafeSum({ draft, contributors, decryption }: StoredTally): void {
    if (decryption !== null) return
    const direct = contributors.filter(({ isDirect }) => isDirect)
    const cells = new Set(direct.flatMap(({ signer, cell }) => cell ?? this.#operatorOf(signer) ?? []))
    const opener = draft.trustees[0]!
    cells.delete(opener)
    const hint = 'the tally stays open; close it when more operators have contributed'
    const tooFew = (message: string) => new CodedError('E_TALLY_TOO_FEW', message, { hint })
    if (direct.length < MIN_CONTRIBUTIONS) throw tooFew(`fewer than ${MIN_CONTRIBUTIONS} nodes have contributed`)
    if (cells.size < MIN_OTHER_OPERATORS)
      throw tooFew(`fewer than ${MIN_OTHER_OPERATORS} operators other than ${opener} have contributed`)
    // An old store may have several drafts of one name.
    if (this.#rivalsOf(draft).some((rival) => rival.decryption !== null))
      throw refused(`another tally called ${nameOf(draft)} has been decrypted`, 'open one with another name')
  }

  #held(id: string): StoredTally {
    const held = this.all.get(id)
    if (held === undefined || held.draft.expiresMs < this.#init.now())
      throw new CodedError('E_TALLY_UNKNOWN', 'the trustee does not know the tally, or it has expired')
    // A restored trustee may have forgotten that it has decrypted, and a second sum would reveal the difference.
    if (held.generation !== this.#init.generation() && held.decryption === null)
      throw refused('the trustee was restored or recovered, so the tally is lost', 'open a new one')
    return held
  }

  async #share(draft: Draft, peer: PeerId, slices: Slices): Promise<Share> {
    const { mesh, cell, now, cellOf, privateKey } = this.#init
    const id = idOf(draft)
    if (draft.mesh !== mesh || !draft.trustees.includes(cell) || cellOf(peer) !== draft.trustees[0])
      throw new CodedError('E_FORBIDDEN', 'only a full node of the first trustee may open a tally')
    if (this.all.has(id)) return this.all.get(id)!.share
    if (draft.expiresMs > now() + MAX_AHEAD_MS) throw refused('a tally may last at most 90 days')
    const rivals = this.#rivalsOf(draft)
    if (rivals.some(({ shares }) => shares !== null))
      throw refused(`the trustee already holds a tally called ${nameOf(draft)}`, 'choose another name')
    // An opening that failed may be repeated. The earlier draft loses its secret, so it can never be decrypted.
    for (const rival of rivals) await this.#drop(idOf(rival.draft))
    const kept = [...this.all.values()].filter((held) => held.draft.trustees[0] === draft.trustees[0])
    const open = kept.filter(({ secret, shares }) => secret !== null && shares !== null)
    if (kept.length >= MAX_KEPT_PER_CELL || open.length >= MAX_OPEN_PER_CELL)
      throw refused(`${draft.trustees[0]} has too many tallies`, 'close some, or wait until they expire')
    const [secret, signer] = [newSecret(), this.#own]
    const { key, proof } = await shareOf(secret, { id, signer }, slices)
    const share = { key, proof, signer, signature: await signAs('share', privateKey, [id, key]) }
    const empty = { shares: null, contributors: [], sum: null, isClosing: false, totals: null, decryption: null }
    await this.#save({
      ...empty,
      draft,
      opener: peer.publicKey!.raw,
      generation: this.#init.generation(),
      secret,
      share,
    })
    return share
  }

  async #seal(held: StoredTally, tally: Tally, slices: Slices): Promise<null> {
    await checkTally(tally, this.#init.cellOf, slices)
    if (!tally.shares.some(({ key }) => isSame(key, held.share.key)))
      throw new CodedError('E_TALLY_INVALID', 'the tally lacks the key of this trustee')
    if (held.shares === null) await this.#save({ ...held, shares: tally.shares })
    return null
  }

  /** The opener accepts a contribution first. Other trustees need its receipt, so that they never hold one that it lacks. */
  async #add(held: StoredTally, { id, contribution, receipt }: Asked<'add'>, from: Uint8Array, slices: Slices) {
    const { signer, a, b } = contribution
    const [isOpener, isDirect] = [isSame(held.opener, this.#own), isSame(signer, from)]
    const cell = this.#operatorOf(signer)
    const contributor = { signer, isDirect, ...(cell !== undefined && { cell }) }
    if (!isDirect && !isSame(from, held.opener))
      throw new CodedError('E_FORBIDDEN', 'the contribution belongs to another node')
    if (held.shares === null || [a, b].some(({ length }) => length !== held.draft.counters.length))
      throw new CodedError('E_TALLY_INVALID', 'the contribution does not fit the tally')
    requireSigned('contribution', contribution, [id, a, b])
    if (!isOpener)
      requireSigned('receipt', { signer: held.opener, signature: receipt ?? new Uint8Array() }, [id, signer, a, b])
    if (held.contributors.some((one) => isSame(one.signer, signer))) {
      if (!isSame(encode(await this.contribution(id, signer)), encode(contribution)))
        throw refused('this node has already contributed')
      const contributors = held.contributors.map((one) =>
        isDirect && isSame(one.signer, signer) ? { ...one, ...contributor } : one,
      )
      await this.#save({ ...held, contributors })
    } else {
      if (held.isClosing || held.secret === null) throw refused('the tally is closed')
      if (held.contributors.length >= MAX_CONTRIBUTIONS)
        throw refused(`the tally has reached its limit of ${MAX_CONTRIBUTIONS} contributions`)
      await checkCiphertexts(contribution, { id, signer }, slices)
      const changes = {
        contributors: [...held.contributors, contributor],
        sum: await addCiphertexts(held.sum, contribution, slices),
      }
      await this.#save({ ...held, ...changes }, [{ type: 'put', key: keyOf(id, signer), value: encode(contribution) }])
    }
    return isOpener ? this.receiptFor(id, contribution) : null
  }

  /** The sum is that of everything this trustee holds, so the opener cannot leave a contribution out to isolate another. */
  async #decrypt(held: StoredTally, { id, sum }: Asked<'decrypt'>, slices: Slices): Promise<Decryption> {
    this.#requireSafeSum(held)
    if (!isSame(sum, digestOf(held.sum)))
      throw new CodedError('E_TALLY_INVALID', 'the trustee holds a different set of contributions')
    const decryption =
      held.decryption ?? (await decryptPart(held.secret!, held.sum!, { id, signer: this.#own }, slices))
    await this.#save({ ...held, decryption, secret: null })
    return decryption
  }

  async #save(held: StoredTally, writes: Write[] = []): Promise<void> {
    const id = idOf(held.draft)
    await this.#init.store.batch([{ type: 'put', key: `held/${id}`, value: dagCbor.encode(held) }, ...writes])
    this.all.set(id, held)
  }
}
