import type { Ed25519PrivateKey } from '@libp2p/interface'
import { randomBytes } from 'node:crypto'
import { members, requestOf, type Draft } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import {
  areTheMembers,
  holdsSecrets,
  newestSecrets,
  replacedSecrets,
  secretReplace,
  secrets,
  secretShare,
} from './agreed.ts'
import { currentMembers } from './members/membership-queries.ts'
import { openWithAny, seal, sealFor, SECRET_BYTES, unseal, unsealFor } from './secret-box.ts'
import type { CellState } from './types.ts'

/** How long a first use waits until a new cell has recorded its founder. */
const FOUNDING_MS = 5000
const REPLACED = 'replaced secret'

/** A member's sealed secret; null for a former member. */
type Box = [peerId: string, box: Uint8Array<ArrayBuffer> | null]

/** Call it only on a member of a cell. */
export function secretsOf({
  cellState,
  membership,
  privateKey,
}: Pick<EarlyContext, 'cellState' | 'membership' | 'privateKey'>): CellSecrets {
  return new CellSecrets(cellState!, membership.self.peerId, privateKey)
}

/** Gives a member's new key the boxes of its former one, which stay so that the cell replaces its secret before it seals more. */
export function resealSecrets(draft: Draft, former: Ed25519PrivateKey, peerId: string): void {
  for (const map of [secrets, newestSecrets]) {
    const box = map.get(draft.tree, former.publicKey.toString())
    draft.room += 1
    const result = box && map.set(draft, peerId, seal(unseal(box, former), peerId))
    if (result?.ok === false) throw new CodedError(result.code, 'the secret of the cell has no room for another key')
  }
}

/**
 * Seals what features keep in the agreed state. Every member has the cell's secret, so that any member may be lost.
 *
 * A removed member still knows the secret, so the cell replaces it before it seals anything else. Each secret opens the
 * one that it has replaced, and so all earlier boxes.
 */
export class CellSecrets {
  readonly #cell: CellState
  readonly #self: string
  readonly #privateKey: Ed25519PrivateKey
  #later: readonly Uint8Array[] = []

  constructor(cell: CellState, self: string, privateKey: Ed25519PrivateKey) {
    this.#cell = cell
    this.#self = self
    this.#privateKey = privateKey
  }

  /** The box opens on every member, and only for the same purpose. @throws {CodedError} E_NAME_KEY */
  async seal(purpose: string, content: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    return sealFor(await this.forSealing(), purpose, content)
  }

  async unseal(purpose: string, box: Uint8Array): Promise<Uint8Array> {
    return openWithAny(await this.all(), (secret) => unsealFor(secret, purpose, box))
  }

  /** Returns all secrets, the newest first. The first call in a cell creates one. @throws {CodedError} E_NAME_KEY */
  async all(): Promise<Uint8Array[]> {
    if (secrets.use(this.#cell.tree).keys === 0) await this.#begin()
    return this.#opened()
  }

  /** Returns the secrets after the first, the newest first. The array stays the same until the next replacement. */
  later(): readonly Uint8Array[] {
    if (this.#later.length !== replacedSecrets.use(this.#cell.tree).keys) this.#later = this.#opened().slice(0, -1)
    return this.#later
  }

  /** Returns a secret that no removed member knows. */
  async forSealing(): Promise<Uint8Array> {
    // This node may not have applied a removal yet.
    await this.#cell.read()
    await this.all()
    while (this.#isExposed()) await this.#replace()
    return this.#opened()[0]!
  }

  /** Gives the secret to new members, and drops what was sealed for those that have gone. */
  async share(): Promise<void> {
    if (!holdsSecrets(this.#cell.tree, this.#self)) return
    if (this.#isExposed()) await this.#replace()
    const sealed = new Set(secrets.keys(this.#cell.tree))
    const there = new Set(this.#members())
    const come = [...there.difference(sealed)]
    const gone = [...sealed.difference(there)]
    if (come.length + gone.length === 0) return
    const secret = this.#opened().at(-1)!
    const boxes = [
      ...gone.map((peerId): Box => [peerId, null]),
      ...come.map((peerId): Box => [peerId, seal(secret, peerId)]),
    ]
    await this.#cell.submit(requestOf(secretShare, { isFirst: false, boxes }))
  }

  #wasReplaced(): boolean {
    return newestSecrets.use(this.#cell.tree).keys > 0
  }

  /** Whether a removed member may know the secret. The state does not record who has had the first secret, so every removed member counts. */
  #isExposed(): boolean {
    const { tree } = this.#cell
    if (this.#wasReplaced()) return !areTheMembers(tree, newestSecrets.keys(tree))
    return members(tree).some(({ status }) => status === 'removed')
  }

  async #replace(): Promise<void> {
    const known = this.#opened()
    const secret = randomBytes(SECRET_BYTES)
    const replaced = sealFor(secret, REPLACED, known[0]!)
    const boxes = this.#members().map((peerId): [string, Uint8Array<ArrayBuffer>] => [peerId, seal(secret, peerId)])
    await this.#cell.submit(requestOf(secretReplace, { number: known.length - 1, replaced, boxes }))
  }

  #opened(): Uint8Array[] {
    const { tree } = this.#cell
    const box = (this.#wasReplaced() ? newestSecrets : secrets).get(tree, this.#self)
    if (box === undefined)
      throw new CodedError('E_NAME_KEY', 'this node does not have the keys of the cell’s names yet', {
        hint: 'the leader gives them to a new member within seconds: try again, or ask another node',
      })
    const known = [unseal(box, this.#privateKey)]
    for (let number = replacedSecrets.use(tree).keys - 1; number >= 0; number--)
      known.push(unsealFor(known.at(-1)!, REPLACED, replacedSecrets.get(tree, String(number))!))
    return known
  }

  async #begin(): Promise<void> {
    if (this.#members().length === 0) await this.#untilFounded()
    const secret = randomBytes(SECRET_BYTES)
    const boxes = this.#members().map((peerId): Box => [peerId, seal(secret, peerId)])
    await this.#cell.submit(requestOf(secretShare, { isFirst: true, boxes }))
  }

  async #untilFounded(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const check = (): void => {
      if (this.#members().length > 0) resolve()
    }
    const unsubscribe = this.#cell.subscribe(check, check)
    const timer = setTimeout(resolve, FOUNDING_MS)
    await promise
    clearTimeout(timer)
    unsubscribe()
  }

  #members(): string[] {
    return currentMembers(this.#cell.tree).map(({ peerId }) => peerId)
  }
}
