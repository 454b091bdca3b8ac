import { hash, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import { deflateRaw, inflateRaw } from 'node:zlib'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Tokens } from '../../state/tokens/index.ts'
import { encodeScript, MAX_SCRIPT_BYTES, type Script } from '../sandbox/index.ts'
import { functionForget, functionParts, parts, versionsOf, type Version } from './commands.ts'
import { PART_BYTES, PARTS_AT_ONCE } from './limits.ts'
import type { Bundle } from './messages.ts'

const MAX_PACKED_BYTES = 2 ** 20
/** An upload that no version has come to use within this time was interrupted. */
const UPLOAD_MS = 600_000
const [RAW, SHA_256] = [0x55, 0x12]

/** The part of a version that lists show. */
export interface Settings {
  allow: string[]
  /** The names of its variables and secrets. */
  env: string[]
  secrets: string[]
  kv?: Bundle['kv']
  cpuMs?: Bundle['cpuMs']
  /** The signal without whose lock the version is not served. */
  whenLocked?: string | undefined
  by: string
  /** `SUBJECT/ID` of the token whose revocation suspends the version, and the member that signed it. */
  token?: string | undefined
  tokenSigner?: string | undefined
  /** The version to which this one has rolled back. */
  from?: number | undefined
}

export const settingsOf = ({ settings }: Version): Settings => JSON.parse(settings) as Settings

/** A namespace brings the rights to its keys. It is read-only if `allow` names exactly the right to read them. */
export function rightsOf({ allow, kv = {} }: Pick<Settings, 'allow' | 'kv'>): string[] {
  const open = Object.values(kv).filter((prefix) => !allow.includes(`kv.read:${prefix}`))
  return [...new Set([...allow, ...open.flatMap((prefix) => [`kv.read:${prefix}`, `kv.write:${prefix}`])])]
}

export function codeOfScript(script: Script): string {
  return CID.createV1(RAW, createDigest(SHA_256, hash('sha256', encodeScript(script), 'buffer'))).toString()
}

/**
 * Keeps bundles in the agreed state. Unlike a pin, that gives every member the code before it learns of the version, and
 * hides the code from the rest of the mesh.
 */
export class Store {
  readonly #cell: CellState
  readonly #tokens: Pick<Tokens, 'seal' | 'unseal'>

  constructor(cell: CellState, tokens: Pick<Tokens, 'seal' | 'unseal'>) {
    this.#cell = cell
    this.#tokens = tokens
  }

  async put(name: string, content: Bundle): Promise<Pick<Version, 'bundle' | 'parts'>> {
    const packed = await promisify(deflateRaw)(JSON.stringify(content))
    const assetBytes = content.assets === undefined ? 0 : Buffer.byteLength(JSON.stringify(content.assets))
    if (packed.length > MAX_PACKED_BYTES || encodeScript(content.script).length + assetBytes > MAX_SCRIPT_BYTES)
      throw new CodedError(
        'E_INVALID_INPUT',
        'a function with its assets may have at most 4 MiB, and 1 MiB when compressed',
        {
          hint: `add data with ${kairos('add')}, and read it with the skill cat or through the gateway`,
        },
      )
    const bundle = randomBytes(12).toString('hex')
    const box = await this.#tokens.seal(`function ${name}`, packed)
    const all = Array.from({ length: Math.ceil(box.length / PART_BYTES) }, (_, at) =>
      box.subarray(at * PART_BYTES, (at + 1) * PART_BYTES),
    )
    for (let from = 0; from < all.length; from += PARTS_AT_ONCE)
      await this.#cell.submit(
        requestOf(functionParts, { name, bundle, from, parts: all.slice(from, from + PARTS_AT_ONCE) }),
      )
    return { bundle, parts: all.length }
  }

  /** Reads the parts before its first `await`, so a later command cannot remove them. */
  async get(name: string, { bundle, parts: length }: Version): Promise<Bundle> {
    const box = Buffer.concat(
      Array.from({ length }, (_, at) => parts.get(this.#cell.tree, `${name}/${bundle}/${at}`)![1]),
    )
    const packed = await this.#tokens.unseal(`function ${name}`, box)
    return JSON.parse(
      (await promisify(inflateRaw)(packed, { maxOutputLength: 2 * MAX_SCRIPT_BYTES })).toString(),
    ) as Bundle
  }

  /** Deletes those of the bundles that no version uses. What fails here, `sweep` deletes later. */
  async forget(name: string, bundles: readonly string[]): Promise<void> {
    const unused = new Set(bundles).difference(new Set(versionsOf(this.#cell.tree, name).map(({ bundle }) => bundle)))
    await Promise.allSettled(
      [...unused].map((bundle) => this.#cell.submit(requestOf(functionForget, { name, bundle }))),
    )
  }

  async sweep(now: number): Promise<void> {
    const { tree } = this.#cell
    const firsts = [...parts.keys(tree)].filter(
      (key) => key.endsWith('/0') && parts.get(tree, key)![0] < now - UPLOAD_MS,
    )
    for (const [name, keys] of Map.groupBy(firsts, (key) => key.split('/')[0]!))
      await this.forget(
        name,
        keys.map((key) => key.split('/')[1]!),
      )
  }
}
