import { hash, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import { deflateRaw, inflateRawSync } from 'node:zlib'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { secretsOf, type CellState } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { decodeScript, encodeScript, MAX_SCRIPT_BYTES, type Script } from '../sandbox/index.ts'
import type { Tokens } from '../../state/tokens/index.ts'
import { agentCode, agentKey } from './commands.ts'
import { codeParts, vaultKeys } from './records.ts'
import { Vault } from './vault.ts'

const MAX_CODE_BYTES = 524_288
const PART_BYTES = 4000
const PARTS_AT_ONCE = 15
const [RAW, SHA_256] = [0x55, 0x12]

/** Agents seal their state all the time, so after a theft the cell replaces its secret at once. */
export async function protectVault(node: NodeContext): Promise<void> {
  if (vaultKeys.use(node.cellState!.tree).keys > 0) await secretsOf(node).forSealing()
}

/**
 * Keeps the key of the vault and the scripts in the agreed state. Unlike a pin, that guarantees that whichever member
 * becomes an agent's owner has its script.
 */
export class Store {
  readonly #cell: CellState
  readonly #tokens: Pick<Tokens, 'seal' | 'unseal'>
  readonly #laterSecrets: () => readonly Uint8Array[]
  #opened: { box: Uint8Array; vault: Vault } | undefined

  constructor(cell: CellState, tokens: Pick<Tokens, 'seal' | 'unseal'>, laterSecrets: () => readonly Uint8Array[]) {
    this.#cell = cell
    this.#tokens = tokens
    this.#laterSecrets = laterSecrets
  }

  /** Creates the key if the cell has none. */
  async vault(): Promise<Vault> {
    if (vaultKeys.use(this.#cell.tree).keys === 0) {
      await this.#cell.read()
      await this.#cell.submit(requestOf(agentKey, { key: await this.#tokens.seal('agents', randomBytes(32)) }))
    }
    const box = vaultKeys.get(this.#cell.tree, 'key')!
    if (this.#opened === undefined || Buffer.compare(box, this.#opened.box) !== 0)
      this.#opened = { box, vault: new Vault(await this.#tokens.unseal('agents', box), this.#laterSecrets) }
    return this.#opened.vault
  }

  /** @returns the CID of the packed script */
  async put(script: Script): Promise<string> {
    const bytes = encodeScript(script)
    const code = CID.createV1(RAW, createDigest(SHA_256, hash('sha256', bytes, 'buffer'))).toString()
    if (this.#partsOf(code) !== undefined) return code
    const packed = await promisify(deflateRaw)(bytes)
    if (bytes.length > MAX_SCRIPT_BYTES || packed.length > MAX_CODE_BYTES)
      throw new CodedError(
        'E_AGENT_TOO_LARGE',
        'an agent’s script may have at most 4 MiB, and 512 KiB when compressed',
        {
          hint: `add data with ${kairos('add')}, and read it with the skill cat`,
        },
      )
    const vault = await this.vault()
    const count = Math.ceil(packed.length / PART_BYTES)
    for (let from = 0; from < count; from += PARTS_AT_ONCE) {
      const parts = Array.from({ length: Math.min(PARTS_AT_ONCE, count - from) }, (_, at) =>
        vault.seal(packed.subarray((from + at) * PART_BYTES, (from + at + 1) * PART_BYTES)),
      )
      await this.#cell.submit(requestOf(agentCode, { code, from, count, parts }))
    }
    return code
  }

  script(vault: Vault, code: string): Script {
    const parts = this.#partsOf(code)?.map((part) => vault.open(part))
    const script = parts && decodeScript(inflateRawSync(Buffer.concat(parts), { maxOutputLength: MAX_SCRIPT_BYTES }))
    if (script === undefined) throw new CodedError('E_AGENT_MOVED', `the cell no longer has the script ${code}`)
    return script
  }

  #partsOf(code: string): Uint8Array[] | undefined {
    const { tree } = this.#cell
    const count = codeParts.get(tree, `${code}/0`)?.[1] ?? 1
    const parts = Array.from({ length: count }, (_, at) => codeParts.get(tree, `${code}/${at}`)?.[2])
    return parts.every((part) => part !== undefined) ? parts : undefined
  }
}
