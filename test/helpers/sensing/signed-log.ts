import { generateKeyPairSync, sign, type KeyObject } from 'node:crypto'
import {
  checkpointText,
  formatAddCheckpoint,
  formatNote,
  formatVerifierKey,
  parseCheckpoint,
  signText,
  type Checkpoint,
  type NoteKey,
} from '../../../consensus/tlog/index.ts'
import { MemoryLog } from '../cell/memory-log.ts'

/** Of a log or a witness that somebody else runs. */
export class Signer {
  readonly #private: KeyObject
  readonly key: NoteKey

  constructor(name: string, kind: NoteKey['kind'] = 'plain') {
    const { privateKey, publicKey } = generateKeyPairSync('ed25519')
    this.#private = privateKey
    this.key = { name, kind, publicKey: publicKey.export({ format: 'der', type: 'spki' }).subarray(-32) }
  }

  /** The private key as Go's package `note` reads it. */
  get secret(): string {
    const seed = Buffer.from(this.#private.export({ format: 'jwk' }).d!, 'base64url')
    const [name, id] = formatVerifierKey(this.key).split('+')
    return `PRIVATE+KEY+${name}+${id}+${Buffer.concat([Uint8Array.of(1), seed]).toString('base64')}`
  }

  readonly sign = (message: Uint8Array): Uint8Array => sign(null, message, this.#private)
}

/** A log of somebody else, as its server asks witnesses. */
export class SignedLog {
  readonly origin: string
  readonly signers: Signer[]
  readonly log = new MemoryLog()

  constructor(origin: string, signers = [new Signer(origin)]) {
    this.origin = origin
    this.signers = signers
  }

  grow(count: number): this {
    const from = this.log.entries.length
    this.log.append(Array.from({ length: count }, (_, at) => Buffer.from(`${this.origin} ${from + at}`)))
    return this
  }

  async checkpoint(size = this.log.tail.size): Promise<Checkpoint> {
    const text = checkpointText({ origin: this.origin, size, root: await this.log.tree.root(size) })
    const signatures = await Promise.all(this.signers.map(({ key, sign }) => signText(text, key, sign)))
    return parseCheckpoint(formatNote({ text, signatures }))!
  }

  /** @param old - entries that the witness has signed */
  async request(old: number, size = this.log.tail.size): Promise<string> {
    const proof = old <= size ? await this.log.tree.consistency(old, size) : []
    return formatAddCheckpoint({ old, proof, checkpoint: await this.checkpoint(size) })
  }
}
