import type { Ed25519PrivateKey } from '@libp2p/interface'
import { randomBytes } from 'node:crypto'
import { requestOf } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { standing, type CellState } from './index.ts'
import { publications, secrets, secretShare } from '../../files/names/ipns/commands.ts'
import { nameKey, seal, sealFor, sealKey, SECRET_BYTES, unseal, unsealFor, unsealKey } from './secret-box.ts'

/** How long a first use waits until a new cell has recorded its founder. */
const FOUNDING_MS = 5000

/** A member's sealed secret; null for a former member. */
type Box = [peerId: string, box: Uint8Array<ArrayBuffer> | null]

/** The keys that sign the cell's names. Every member has them, so that any member may be lost. */
export class NameKeys {
  readonly #cell: CellState
  readonly #self: string
  readonly #privateKey: Ed25519PrivateKey

  constructor(cell: CellState, self: string, privateKey: Ed25519PrivateKey) {
    this.#cell = cell
    this.#self = self
    this.#privateKey = privateKey
  }

  /** @throws {CodedError} E_NAME_KEY */
  async of(name: string): Promise<Ed25519PrivateKey> {
    const secret = await this.#secret()
    const given = publications.get(this.#cell.tree, name)?.key
    return given === undefined ? nameKey(secret, name) : unsealKey(secret, name, given)
  }

  /** @param key - that was made elsewhere @returns how the cell keeps it @throws {CodedError} E_NAME_KEY */
  async seal(name: string, key: Ed25519PrivateKey): Promise<Uint8Array<ArrayBuffer>> {
    return sealKey(await this.#secret(), name, key)
  }

  /** Seals a secret of another feature. @throws {CodedError} E_NAME_KEY */
  async sealSecret(purpose: string, content: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    return sealFor(await this.#secret(), purpose, content)
  }

  async unsealSecret(purpose: string, box: Uint8Array): Promise<Uint8Array> {
    return unsealFor(await this.#secret(), purpose, box)
  }

  /** Gives the secret to new members, and drops what was sealed for those that have gone. */
  async share(): Promise<void> {
    const { tree } = this.#cell
    const sealed = new Set(secrets.keys(tree))
    if (!sealed.has(this.#self)) return
    const there = new Set(this.#members())
    const come = [...there.difference(sealed)]
    const gone = [...sealed.difference(there)]
    if (come.length + gone.length === 0) return
    const secret = await this.#secret()
    const boxes = [
      ...gone.map((peerId): Box => [peerId, null]),
      ...come.map((peerId): Box => [peerId, seal(secret, peerId)]),
    ]
    await this.#cell.submit(requestOf(secretShare, { isFirst: false, boxes }))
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
    return standing(this.#cell.tree).map(({ peerId }) => peerId)
  }

  async #secret(): Promise<Uint8Array> {
    if (secrets.use(this.#cell.tree).keys === 0) await this.#begin()
    const box = secrets.get(this.#cell.tree, this.#self)
    if (box !== undefined) return unseal(box, this.#privateKey)
    throw new CodedError('E_NAME_KEY', 'this node does not have the keys of the cell’s names yet', {
      hint: 'the leader gives them to a new member within seconds: try again, or ask another node',
    })
  }
}
