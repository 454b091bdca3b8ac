import { CodedError } from '../../../protocols/shared/errors.ts'
import type { UpdateConfig } from './config.ts'
import { readJson, writeJson } from './json-file.ts'
import { updatePath } from './places.ts'
import { anchor, type Anchor } from './view.ts'

/**
 * The root of trust of this node. Whoever chooses it can run programs here, so by default only somebody on this machine
 * may. Neither a stolen member nor a stolen API token can then install a program of its own.
 */
export class Trust {
  /** The API may set the root, and the node adopts the first root of its cell. */
  readonly isRemote: boolean
  readonly #file: string
  #own: Anchor | undefined

  private constructor(root: string, { remote_trust, hook }: UpdateConfig) {
    this.#file = updatePath(root, 'trust.json')
    // An appliance has no login by default, and its firmware verifies every system as well.
    this.isRemote = remote_trust ?? hook !== undefined
  }

  static async open(root: string, config: UpdateConfig): Promise<Trust> {
    const trust = new Trust(root, config)
    trust.#own = await readJson(trust.#file, anchor)
    return trust
  }

  get own(): Anchor | undefined {
    return this.#own
  }

  get wouldAdopt(): boolean {
    return this.isRemote && this.#own === undefined
  }

  async choose(chosen: Anchor): Promise<void> {
    await writeJson(this.#file, chosen)
    this.#own = chosen
  }

  /**
   * @param agreed - the root that was chosen last in the cell
   * @returns the root to verify against
   * @throws {CodedError} E_UPDATE_UNTRUSTED
   */
  async require(agreed: Anchor | undefined): Promise<Anchor> {
    if (this.wouldAdopt && agreed !== undefined) await this.choose(agreed)
    if (this.#own !== undefined) return this.#own
    throw new CodedError('E_UPDATE_UNTRUSTED', 'no root of trust has been chosen on this node', {
      hint: 'run `kairos update trust root.json` on it first',
    })
  }
}
