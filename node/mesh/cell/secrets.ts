import type { Ed25519PrivateKey } from '@libp2p/interface'
import { randomBytes } from 'node:crypto'
import { requestOf } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { secrets, secretShare } from './agreed.ts'
import { standing } from './membership-queries.ts'
import { seal, sealFor, SECRET_BYTES, unseal, unsealFor } from './secret-box.ts'
import type { CellState } from './types.ts'

/** How long a first use waits until a new cell has recorded its founder. */
const FOUNDING_MS = 5000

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

/** Seals what features keep in the agreed state. Every member has the cell's secret, so that any member may be lost. */
export class CellSecrets {
  readonly #cell: CellState
  readonly #self: string
  readonly #privateKey: Ed25519PrivateKey

  constructor(cell: CellState, self: string, privateKey: Ed25519PrivateKey) {
    this.#cell = cell
    this.#self = self
    this.#privateKey = privateKey
  }

  /** The box opens on every member, and only for the same purpose. @throws {CodedError} E_NAME_KEY */
  async seal(purpose: string, content: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    return sealFor(await this.read(), purpose, content)
  }

  async unseal(purpose: string, box: Uint8Array): Promise<Uint8Array> {
    return unsealFor(await this.read(), purpose, box)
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
    const secret = await this.read()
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

  /** Returns the secret itself, to derive keys from it. The first call in a cell creates it. */
  async read(): Promise<Uint8Array> {
    if (secrets.use(this.#cell.tree).keys === 0) await this.#begin()
    const box = secrets.get(this.#cell.tree, this.#self)
    if (box !== undefined) return unseal(box, this.#privateKey)
    throw new CodedError('E_NAME_KEY', 'this node does not have the keys of the cell’s names yet', {
      hint: 'the leader gives them to a new member within seconds: try again, or ask another node',
    })
  }
}
