import { kairos } from '../../../protocols/shared/advice.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { publishingRisk, follows, outsideMarkOf, publicRootOf, publishesAll } from '../pins/index.ts'
import { agreedNames } from '../pins/index.ts'
import { typedName } from './ipns/address.ts'

/** A refused version is checked again this often, because the member that built it may have returned. */
const RETRY_MS = 10_000

/** Keeps a publicly followed name at its version until the next one may be public. It runs on the leader. */
export class PublicGate {
  readonly #node: NodeContext
  readonly #refused = new Map<string, { cid: string; reason: string; untilMs: number }>()

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** A version becomes public as soon as the name claims it. */
  async mayAim(name: string, cid: string, signal: AbortSignal): Promise<boolean> {
    if (!publishesAll(this.#node.cellState!.tree, `@${name}`)) return true
    const before = this.#refused.get(name)
    if (before?.cid === cid && performance.now() < before.untilMs) return false
    const reason = await publishingRisk(this.#node, cid, signal)
    if (reason === undefined) this.#refused.delete(name)
    else this.#refused.set(name, { cid, reason, untilMs: performance.now() + RETRY_MS })
    return reason === undefined
  }

  /** A version from outside is public only as far as its sources have supplied it. */
  mayMove(name: string, held: string, next: string): boolean {
    return !this.#waitsFor(name, held, next)
  }

  findings(): Finding[] {
    const { tree, isLeader } = this.#node.cellState!
    for (const name of this.#refused.keys()) if (!publishesAll(tree, `@${name}`)) this.#refused.delete(name)
    const stuck = (isLeader ? [...follows.entries(tree)] : []).flatMap(([name, { held, next }]) => {
      const { cid, reason } = this.#refused.get(name) ?? {}
      if (cid !== undefined && cid !== held && cid !== next && cid === agreedNames.get(tree, name)?.[0]?.[0])
        return { name, reason, remedy: `check ${cid}, and run ${kairos(`pin add @${name} --follow --confirm-public`)}` }
      const state = next === null ? undefined : outsideMarkOf(tree, next)?.report?.state
      if (next === null || state === undefined || state === 'fetching' || !this.#waitsFor(name, held, next)) return []
      return { name, reason: `no source has supplied all of ${next}`, remedy: `see ${kairos(`pin status ${next}`)}` }
    })
    const [first, ...others] = stuck
    if (first === undefined) return []
    const more = others.length === 0 ? '' : `; ${others.length} more names are held back`
    const message = `the public name ${typedName(first.name)} keeps its old version: ${first.reason}${more}`
    return [warning('public-names', message, first.remedy)]
  }

  #waitsFor(name: string, held: string, next: string): boolean {
    const { tree } = this.#node.cellState!
    if (outsideMarkOf(tree, `@${name}`) === undefined) return false
    const [old, fresh] = [publicRootOf(tree, held), publicRootOf(tree, next)]
    return old?.withheld?.includes(held) === false && fresh !== undefined && fresh.withheld?.length !== 0
  }
}
