import { elsewhere, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { UpdateConfig } from './config.ts'
import { readJson, writeJson } from './json-file.ts'
import { KeptMetadata, type Edition } from './kept-metadata.ts'
import { updatePath } from './places.ts'
import { anchor, type Anchor } from './view.ts'

/**
 * The root of trust of this node. Whoever chooses it can run programs here, so by default only somebody on this machine
 * may. Neither a stolen member nor a stolen API token can then install a program of its own.
 */
export class Trust {
  /** The API may set the root, and the node adopts the first root of its cell. */
  readonly isRemote: boolean
  readonly #root: string
  readonly #file: string
  #own: Anchor | undefined

  private constructor(root: string, { remote_trust, hook }: UpdateConfig) {
    this.#root = root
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

  /** The chosen root, or the one that has replaced it. A root that was adopted is unknown until its first release. */
  async newest(): Promise<Edition | undefined> {
    return this.#own && new KeptMetadata(this.#root, this.#own).edition('root')
  }

  /** @param text - the root itself */
  async choose(chosen: Anchor, text?: string): Promise<void> {
    await writeJson(this.#file, chosen)
    this.#own = chosen
    if (text !== undefined) await new KeptMetadata(this.#root, chosen).begin(text)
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
      hint: suggest`run ${elsewhere('update trust', ['root.json'])} on it first`,
    })
  }
}
