import { setImmediate as nextTurn } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { pinOf, pins, type AgreedPin, type Tree } from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Content } from '../content/index.ts'
import { rootsChangedBy } from '../pins/index.ts'
import { BlockIndex, type ScopedBlock } from './block-index.ts'

const PINS_PER_STEP = 512
/** More changed roots than this are not remembered, and all pins are read again. */
const MAX_CHANGED = 16_384

export interface PinScopesInit {
  /** The name of the store that holds the index. */
  store: string
  /** Returns the scopes in which a pin lies. A scope is the pin's CID, unless it is named. */
  scopesOf(tree: Tree, pin: AgreedPin): readonly { scope?: string; isDirect: boolean }[]
  /** The scopes that a sweep must keep although no pin has them. */
  lent?(): Iterable<string>
  /** The roots that are their own scopes although their pins may be gone. */
  kept?: { has(root: string): boolean; list(): Promise<string[]> }
  /** Where the links are read. The default is the node's store. */
  content?: Pick<Content, 'stored' | 'has'>
}

/** Keeps an index of blocks in step with some pins of the cell. It works only when it is asked to take a step. */
export class PinScopes {
  readonly index: BlockIndex
  readonly #node: NodeContext
  readonly #init: PinScopesInit
  readonly #stopped = new AbortController()
  /** What has yet to be indexed: the pins that changed, and the rest of a pass over all pins. */
  readonly #changed = new Set<string>()
  #unread: Iterator<AgreedPin> | undefined
  /** The kept roots that have yet to be indexed. They are listed after each pass over all pins. */
  #kept: string[] | undefined
  #step: Promise<void> | undefined

  constructor(node: NodeContext, init: PinScopesInit) {
    this.#node = node
    this.#init = init
    this.index = new BlockIndex(node.store(init.store), init.content ?? node.content)
  }

  async start(): Promise<void> {
    const { cellState, content } = this.#node
    const { signal } = this.#stopped
    await this.index.open(signal)
    const onChange = (keys: readonly string[]): void => {
      const roots = rootsChangedBy(cellState!.tree, keys)
      for (const root of roots ?? []) this.#changed.add(root)
      if (roots === undefined || this.#changed.size > MAX_CHANGED) this.rescan()
    }
    const ends = [
      cellState?.subscribe(onChange, () => this.rescan()),
      content.onStored((cid) => this.index.noteStored(cid)),
    ]
    signal.addEventListener('abort', () => ends.forEach((end) => end?.()))
    this.rescan()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#step?.catch(() => undefined)
  }

  rescan(): void {
    this.#changed.clear()
    this.#unread = this.#node.cellState && pins(this.#node.cellState.tree)
    this.#kept = undefined
  }

  /** Returns the first scope of a block that passes a test. It indexes only until it has found one. */
  async find(cid: CID, test: (scope: string) => boolean): Promise<string | undefined> {
    for (;;) {
      const isComplete = !this.#isBehind
      for await (const scope of this.index.scopesOf(cid)) if (test(scope)) return scope
      if (isComplete) return undefined
      await this.#nextStep()
    }
  }

  async catchUp(): Promise<void> {
    while (this.#isBehind) await this.#nextStep()
  }

  async endOfStep(): Promise<void> {
    await this.#step
  }

  #nextStep(): Promise<void> {
    return (this.#step ??= this.#advance().finally(() => (this.#step = undefined)))
  }

  get #isBehind(): boolean {
    const { isBehind, isSweepDue } = this.index
    const hasUnread = this.#changed.size > 0 || this.#unread !== undefined || this.#kept?.length !== 0
    return isBehind || isSweepDue || this.#step !== undefined || hasUnread
  }

  async #advance(): Promise<void> {
    this.#stopped.signal.throwIfAborted()
    if (this.index.isSweepDue) return this.#sweep()
    if (this.#changed.size === 0 && this.index.isBehind) return this.index.step()
    const [alone, followed] = [[], []] as [ScopedBlock[], ScopedBlock[]]
    for (const pin of this.#takePins())
      for (const { scope = pin.cid, isDirect } of this.#init.scopesOf(this.#node.cellState!.tree, pin))
        (isDirect ? alone : followed).push({ scope, cid: CID.parse(pin.cid) })
    if (this.#unread === undefined) {
      const kept = (this.#kept ??= (await this.#init.kept?.list()) ?? [])
      for (const scope of kept.splice(-PINS_PER_STEP)) followed.push({ scope, cid: CID.parse(scope) })
    }
    await this.index.add(alone, { areAlone: true })
    await this.index.add(followed)
    await (this.index.isBehind ? this.index.step() : nextTurn())
  }

  #takePins(): AgreedPin[] {
    const changed = this.#changed.values().take(PINS_PER_STEP).toArray()
    for (const cid of changed) this.#changed.delete(cid)
    this.#kept?.push(...changed.filter((cid) => this.#init.kept?.has(cid)))
    const taken = changed.flatMap((cid) => pinOf(this.#node.cellState!.tree, cid) ?? [])
    while (changed.length === 0 && taken.length < PINS_PER_STEP && this.#unread !== undefined) {
      const next = this.#unread.next()
      if (next.done) this.#unread = undefined
      else taken.push(next.value)
    }
    return taken
  }

  async #sweep(): Promise<void> {
    const tree = this.#node.cellState?.tree
    const live = new Set([...(this.#init.lent?.() ?? []), ...((await this.#init.kept?.list()) ?? [])])
    let read = 0
    for (const pin of tree === undefined ? [] : pins(tree)) {
      for (const { scope = pin.cid } of this.#init.scopesOf(tree!, pin)) live.add(scope)
      if (++read % PINS_PER_STEP === 0) await nextTurn()
    }
    await this.index.sweep((scope) => live.has(scope), this.#stopped.signal)
  }
}
