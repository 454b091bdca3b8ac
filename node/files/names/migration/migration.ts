import { setImmediate as nextTurn } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { MAX_PINS_AT_ONCE, pinCount } from '../../../../consensus/cell-state/index.ts'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { someOf } from '../../../base/cli/text.ts'
import { advice, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { Task } from '../../../base/host/task.ts'
import { ownWork, type Asker } from '../../../base/http/caller.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { audienceOf } from '../../../mesh/shares/index.ts'
import { ADDING, agreedNames, claimAs, editClaims, NOTED, readsOf, SET_APART } from '../../pins/index.ts'
import { publications } from '../ipns/commands.ts'
import { namesIn, versionsOf } from '../model.ts'
import { KIND } from '../sharing.ts'
import { versionAdd } from '../version-commands.ts'
import type { Versions } from '../versions.ts'
import { inOrder, notesOf, notesOn, pinsMatching, planNotes, removeNotes, type Note } from './notes.ts'
import { adoptionOf, hasOwnRule, isKept, keepAllUnlisted, unnumberedValues } from './values.ts'

const EVERY_MS = 2_000
const AT_ONCE = 32

/**
 * Turns what earlier releases have written into versions: the values of set names, and the notes of added files. That
 * includes what arrives late, from light nodes, waiting adds and imports. A note is removed only after it has become
 * a version, and each step finds what is left, so the migration may be interrupted at any moment.
 */
export class Migration {
  readonly task: Task
  readonly #node: NodeContext
  readonly #cell: CellState
  readonly #versions: Versions
  /** The set names that may have values without numbers. Undefined means any. */
  #names: Set<string> | undefined
  /** Counts the changes that may have brought a note. The state had no note at the count `#cleanAt`. */
  #changes = 1
  #cleanAt = 0

  constructor(node: NodeContext, cell: CellState, versions: Versions) {
    this.#node = node
    this.#cell = cell
    this.#versions = versions
    const isNeeded = (): boolean => this.#hasNotes || this.#names?.size !== 0
    const run = (signal: AbortSignal): Promise<void> => this.#run(ownWork(signal))
    this.task = new Task({ name: 'migration of names', everyMs: EVERY_MS, isNeeded, run }, node.scheduler)
  }

  get #hasNotes(): boolean {
    return this.#cleanAt !== this.#changes
  }

  /** @param keys - the changed keys of the agreed state; undefined if any may have changed */
  changed(keys?: readonly string[]): void {
    const [{ tree }, prefix] = [this.#cell, agreedNames.keyOf('')]
    if (keys === undefined) this.#names = undefined
    const hasNote = (key: string): boolean => key.startsWith('pin/') && notesOn({ cid: key.slice(4) }, tree).length > 0
    if (keys?.some(hasNote) ?? true) this.#changes++
    for (const key of keys ?? []) {
      const name = key.startsWith(prefix) && key.slice(prefix.length)
      if (name && unnumberedValues(tree, name).length > 0) this.#names?.add(name)
    }
    if (this.#hasNotes || this.#names?.size !== 0) this.task.resume()
  }

  /** Whether every member knows the commands of versions, and has confirmed its release. */
  async isPossible(): Promise<boolean> {
    return this.#cell.requireKnown(versionAdd.type).then(
      () => true,
      (error: unknown) => (codeOf(error) === 'E_MEMBER_OUTDATED' ? false : Promise.reject(error as Error)),
    )
  }

  /** Returns the notes that will become versions of a name, the oldest first. */
  async notesFor(name: string, asker: Asker): Promise<Note[]> {
    if (!this.#hasNotes) return []
    const noted = [name, ...(name.startsWith(SET_APART) ? [name.slice(SET_APART.length)] : [])]
    const plans = noted.map(async (one) => planNotes(this.#cell.tree, one, await this.#notesOf(one, asker)))
    return (await Promise.all(plans)).flat().filter((note) => note.name === name)
  }

  /** Returns all notes that will become versions, by the name that they will have. */
  async allNotes(asker: Asker): Promise<Map<string, Note[]>> {
    const planned = [...(await this.#scan(asker))].flatMap(([name, notes]) => planNotes(this.#cell.tree, name, notes))
    return Map.groupBy(planned, ({ name }) => name)
  }

  /** Call this before a change of the name, so that the versions keep their order. @throws {CodedError} E_MEMBER_OUTDATED */
  async convert(name: string, asker: Asker): Promise<void> {
    for (const one of name.startsWith(SET_APART) ? [name.slice(SET_APART.length), name] : [name]) {
      if (!hasOwnRule(this.#cell.tree, one)) await this.adopt(one)
      if (!this.#hasNotes) continue
      const notes = await this.#notesOf(one, asker)
      await this.#record(one, notes)
      await this.#strip(notes)
    }
  }

  /** Converts all names that are noted on a pin. */
  async convertPin(cid: string, asker: Asker): Promise<void> {
    for (const { name } of notesOn({ cid }, this.#cell.tree)) await this.convert(name, asker)
  }

  /** Numbers the values of a set name. The newest of a private name is pinned first if it is stored here. */
  async adopt(name: string): Promise<void> {
    const cid = await this.#storedValue(name)
    const proposer = { cell: this.#cell, self: this.#node.membership.self.peerId }
    if (cid !== undefined) await claimAs(proposer, ADDING, cid, { allocations: [proposer.self] })
    if (unnumberedValues(this.#cell.tree, name).length > 0)
      await this.#versions.change(name, () => adoptionOf(this.#cell.tree, name))
  }

  findings(): Finding[] {
    const names = namesIn(this.#cell.tree, SET_APART)
      .take(1000)
      .map(({ name }) => name)
      .toArray()
    if (names.length === 0) return []
    const message = `some added files were no versions of the name that they had, and are now called ${someOf(names)}`
    const [look, rename] = [
      command('name history', [names[0]!]),
      command('name mv', [names[0]!, 'NAME'], { if: 'chosen' }),
    ]
    return [
      advice('names set apart', message, suggest`${look} lists the versions, and ${rename} gives them another name`),
    ]
  }

  async #storedValue(name: string): Promise<string | undefined> {
    const [cid] = unnumberedValues(this.#cell.tree, name)[0] ?? []
    const { tree } = this.#cell
    // Its owner may have unpinned the content to withdraw it, and a pin would serve it again.
    const isPrivate = audienceOf(tree, KIND, name).length === 0 && publications.get(tree, name) === undefined
    const isLoose = cid !== undefined && isPrivate && !isKept(tree, cid)
    return isLoose && (await this.#node.content.has(CID.parse(cid))) ? cid : undefined
  }

  #notesOf(name: string, asker: Asker): Promise<Note[]> {
    return notesOf(readsOf(this.#node.operations.pins, true), name, asker, () => this.#cell.tree)
  }

  async #scan(asker: Asker, most = Infinity): Promise<Map<string, Note[]>> {
    const [found, changes] = [new Map<string, Note[]>(), this.#changes]
    if (this.#hasNotes && pinCount(this.#cell.tree) > 0)
      for await (const pin of pinsMatching(readsOf(this.#node.operations.pins, true), NOTED, asker)) {
        const notes = notesOn(pin, this.#cell.tree)
        if (notes.length > 0 && found.set(pin.cid, notes).size >= most) break
      }
    if (found.size === 0) this.#cleanAt = changes
    return Map.groupBy(inOrder([...found.values()].flat()), ({ name }) => name)
  }

  async #record(name: string, notes: readonly Note[]): Promise<void> {
    for (const note of planNotes(this.#cell.tree, name, notes)) {
      const { cid, by, time, claimant } = note
      const bytes = (await this.#node.content.local.get(CID.parse(cid)))?.bytes || undefined
      // Another member may convert the same name at the same time, and the pin may have been removed meanwhile.
      const isOpen = (): boolean =>
        notesOn({ cid }, this.#cell.tree).some((one) => one.name === name) && !this.#isRecorded(note)
      await this.#versions.add({
        name: note.name,
        cid,
        by,
        claimant,
        bytes,
        terms: note.terms,
        past: { time },
        isWanted: isOpen,
      })
    }
  }

  #isRecorded({ name, cid, time }: Note): boolean {
    for (const version of versionsOf(this.#cell.tree, name)) {
      if (version.cid === cid && version.time === time) return true
      if (version.time < time) return false
    }
    return false
  }

  /** Removes notes that have been recorded. One that has come since stays for the next round. */
  async #strip(notes: readonly Note[]): Promise<void> {
    const proposer = { cell: this.#cell, self: this.#node.membership.self.peerId }
    const left = [...Map.groupBy(notes, ({ cid }) => cid)]
    while (left.length > 0) {
      const batch = left.splice(0, MAX_PINS_AT_ONCE)
      await editClaims(proposer, (edit) => {
        for (const [cid, done] of batch) removeNotes(edit, cid, done)
      })
    }
  }

  async #run(asker: Asker): Promise<void> {
    const cell = this.#cell
    const isActing = async (): Promise<boolean> => cell.isLeader && (await this.isPossible())
    const names = (this.#names ??= new Set(agreedNames.keys(cell.tree)))
    let [looked, adopted] = [0, 0]
    for (const name of names) {
      if (++looked % 256 === 0) await nextTurn(undefined, { signal: asker.signal })
      const isDue =
        !hasOwnRule(cell.tree, name) && (adoptionOf(cell.tree, name) ?? (await this.#storedValue(name))) !== undefined
      if (isDue && !(await isActing())) break
      if (isDue && adopted++ === 0) await keepAllUnlisted({ cell, self: this.#node.membership.self.peerId })
      if (isDue) await this.adopt(name)
      names.delete(name)
    }
    if ((await this.#scan(asker, 1)).size === 0 || !(await isActing())) return
    const all = [...(await this.#scan(asker))]
    while (all.length > 0) {
      asker.signal.throwIfAborted()
      const batch = all.splice(0, AT_ONCE)
      await Promise.all(batch.map(([name, notes]) => this.#record(name, notes)))
      await this.#strip(batch.flatMap(([, notes]) => notes))
    }
    await this.#scan(asker, 1)
  }
}
