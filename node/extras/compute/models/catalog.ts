import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { includesCell, joinAudiences, type Audience } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork, type Caller } from '../../../base/http/caller.ts'
import { audienceOfAll, checkShare, setShare, shareOf } from '../../../mesh/shares/index.ts'
import { removeName, setName, unfollowName } from '../../../files/names/index.ts'
import {
  agreedNames,
  timeOf,
  ALSO_KEPT_FOR,
  claimsOn,
  follows,
  KEPT_FOR,
  withoutKey,
} from '../../../files/pins/index.ts'

/** The caller's right to the model has been checked, and covers the name and the pins that make it up. */
const REGISTRY: Caller = { name: 'models', right: 'admin' }

interface Change {
  was: string | undefined
  keep: number
  share?: string[] | undefined
}

export interface Version {
  cid: string
  time: string
  /** The name of the node that added it. */
  by: string
}

/**
 * The agreed side of the registry. A model is a name whose following pin has the metadata `type=model`, so it needs no
 * command of its own, and exports and backups handle it as they handle any name.
 */
export class Catalog {
  readonly #node: NodeContext
  readonly #cell: CellState

  constructor(node: NodeContext, cell: CellState) {
    this.#node = node
    this.#cell = cell
  }

  names(): string[] {
    return [...follows.keys(this.#cell.tree)].filter((name) => this.#metadata(name) !== undefined)
  }

  isPinned(cid: string): boolean {
    return pinOf(this.#cell.tree, cid) !== undefined
  }

  /** Returns a model's versions as this node has applied them, newest first. There are none if it is not a model. */
  async versions(name: string): Promise<Version[]> {
    return this.#metadata(name) === undefined ? [] : this.#history(name)
  }

  keepOf(name: string): number {
    return Number(this.#metadata(name)?.['keep']) || 0
  }

  /** @returns the CID that a new version would replace @throws {CodedError} E_MODEL_NAME, E_NO_QUORUM */
  async prepare(name: string): Promise<string | undefined> {
    await this.#cell.read()
    const [current] = await this.#history(name)
    if (current === undefined || this.#metadata(name) !== undefined) return current?.cid
    throw new CodedError('E_MODEL_NAME', `${name} is the name of content that is not a model`, {
      hint: `choose another --name, or free it with ${kairos(`name rm ${name}`)}`,
    })
  }

  /** Returns the cells with which the model itself is shared. */
  sharedWith(name: string): Audience {
    return shareOf(this.#cell.tree, 'name', name)?.audience ?? []
  }

  /** Returns the cells that could read a version that is added with these words of `--share`. @throws {CodedError} */
  async readersOf(name: string, share: string[] | undefined): Promise<Audience> {
    return joinAudiences((await checkShare(this.#node, share)) ?? this.sharedWith(name), audienceOfAll(this.#cell.tree))
  }

  /** Pins the version and then moves the name, unless somebody else has moved it since `prepare`. */
  async commit(name: string, cid: string, { was, keep, share }: Change): Promise<void> {
    const { api, membership, operations } = this.#node
    // A caller that leaves must not stop these steps half way.
    const signal = api.stopping
    const metadata = { ...pinOf(this.#cell.tree, cid)?.metadata, type: 'model', keep: String(keep) }
    // This node has the blocks, so it should hold a copy.
    const holder = !this.isPinned(cid) && { name, allocations: [membership.self.peerId] }
    const follow = () => operations.pins.add(cid, { ...holder, metadata, follows: name }, ownWork(signal))
    if (was !== undefined && was !== cid && keep > 0) await this.#keep(name, was)
    // The new pin has the audience of the name, so the cells that lose access must lose it first.
    const audience = share && this.sharedWith(name).filter((cell) => includesCell(share, cell))
    if (audience) await setShare(this.#cell, { kind: 'name', name, audience })
    await follow()
    try {
      await api.call(setName, { name, cid, was: was ?? 'none', ...(share && { share }) }, { caller: REGISTRY })
    } catch (error) {
      const isRefused = codeOf(error) !== 'E_OUTCOME_UNKNOWN' && (await this.#history(name)).length === 0
      if (isRefused) await api.call(unfollowName, { name }, { caller: REGISTRY }).catch(() => undefined)
      if ((await this.#history(name))[0]?.cid !== cid) throw error
    }
    // Between the two steps, the leader may have turned the pin back to what the name stood for.
    if (!this.isPinned(cid)) await follow()
    const earlier = new Set((await this.#history(name)).map((version) => version.cid).filter((one) => one !== cid))
    await this.#release(name, [...earlier].slice(0, keep))
  }

  /** Removes the name and every pin that was made for it. It also finishes a removal that was interrupted. */
  async remove(name: string): Promise<string | undefined> {
    const { api } = this.#node
    await this.#cell.read()
    if (this.#metadata(name) === undefined) return undefined
    const cid = (await this.#history(name))[0]?.cid
    if (cid !== undefined) await api.call(removeName, { name, was: cid }, { caller: REGISTRY })
    await this.#release(name, [])
    const { document } = await api.call(unfollowName, { name }, { caller: REGISTRY })
    return cid ?? document.held
  }

  #metadata(name: string): Readonly<Record<string, string>> | undefined {
    const { tree } = this.#cell
    const { next, held } = follows.get(tree, name) ?? {}
    const pins = [next, held].map((cid) => (typeof cid === 'string' ? pinOf(tree, cid) : undefined))
    return pins.find((pin) => pin?.metadata['type'] === 'model')?.metadata
  }

  /** An added name of the same text is no part of a model. */
  async #history(name: string): Promise<Version[]> {
    const values = agreedNames.get(this.#cell.tree, name) ?? []
    return values.map(([cid, by, time]) => ({
      cid,
      time: timeOf(time),
      by: this.#node.membership.member(by)?.name ?? by,
    }))
  }

  async #keep(name: string, cid: string): Promise<void> {
    const pin = pinOf(this.#cell.tree, cid)
    if (pin === undefined) return
    const isClaimed = claimsOn(this.#cell.tree, pin).some(({ by }) => by === 'owner')
    if (isClaimed && KEPT_FOR in pin.metadata) return
    // A claim that a person made is not the registry's to end later, but it must last while the registry relies on it.
    const key = isClaimed ? ALSO_KEPT_FOR : KEPT_FOR
    const request = { metadata: { ...pin.metadata, [key]: name }, expires: null, mode: 'recursive' } as const
    await this.#node.operations.pins.add(cid, request, ownWork(this.#node.api.stopping))
  }

  async #release(name: string, kept: readonly string[]): Promise<void> {
    const { pins } = this.#node.operations
    const signal = this.#node.api.stopping
    const page = await pins.list({ metadata: { [KEPT_FOR]: name } }, { limit: 100, order: 'cid' }, ownWork(signal))
    for (const { cid } of page.pins) {
      const pin = pinOf(this.#cell.tree, cid)
      const isClaimed = pin !== undefined && claimsOn(this.#cell.tree, pin).some(({ by }) => by === 'owner')
      if (isClaimed && !kept.includes(cid)) await pins.remove(cid, ownWork(signal))
    }
    const shared = await pins.list(
      { metadata: { [ALSO_KEPT_FOR]: name } },
      { limit: 100, order: 'cid' },
      ownWork(signal),
    )
    for (const { cid, metadata } of shared.pins)
      if (!kept.includes(cid)) await pins.add(cid, { metadata: withoutKey(metadata, ALSO_KEPT_FOR) }, ownWork(signal))
  }
}
