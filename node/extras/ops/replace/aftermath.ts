// What is left to do on a successor when its replacement has ended. The cell forgets a replacement, so the node keeps a note.
import { memberOf, requestOf, revocationOf, rosterRename, sleeps } from '../../../../consensus/cell-state/index.ts'
import { command, kairos, suggest, toAdvice, type Advice } from '../../../../protocols/shared/advice.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { printable, someOf } from '../../../base/cli/text.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { folders } from '../../files/folders/index.ts'
import { certifiedName, formatInterimName, namesOf } from '../../../mesh/cell/index.ts'
import { folded } from '../../../mesh/membership/index.ts'
import { signals } from '../../../sensing/signals/index.ts'
import { backup } from '../../../ops/backup/index.ts'
import { underWay } from './begin.ts'
import type { Belongings } from './belongings.ts'
import { NOTE_KEY } from './feature.ts'

/** After this time the operator is taken to want things as they are. */
const REMIND_MS = 7 * 86_400_000
interface Note extends Partial<Belongings> {
  old: string
  /** The time of the last change, in Unix milliseconds. */
  time: number
  /** The old member did not sleep, and has not been removed yet. */
  awaitsVote?: boolean
  folders?: { id: string; name: string }[]
}

export class Aftermath {
  readonly #node: NodeContext
  #note: Note | undefined
  #isNameTaken = false

  constructor(node: NodeContext) {
    this.#node = node
  }

  async load(): Promise<void> {
    const store = this.#node.store('replace')
    const bytes = await store.get(NOTE_KEY)
    this.#note = bytes && JSON.parse(Buffer.from(bytes).toString())
    if (this.#note === undefined || underWay(this.#node).has(this.#note.old) || this.hasWork) return
    // The stored state may lack the last entries, so only its age ends a note.
    if (this.#ended !== undefined) return
    await store.del(NOTE_KEY)
    this.#note = undefined
  }

  async note(old: string, change: Omit<Note, 'old' | 'time'>): Promise<void> {
    this.#note = { ...(this.#note?.old === old && this.#note), ...change, old, time: this.#node.clock.now() }
    await this.#node.store('replace').put(NOTE_KEY, Buffer.from(JSON.stringify(this.#note)))
  }

  get hasWork(): boolean {
    return this.#lacksName || Boolean(this.#note?.adopted?.length)
  }

  /** After a cancellation the old member goes on with its signals, so one sensor would count twice. */
  async returnSignals(): Promise<void> {
    const [node, { old = '', adopted = [] }] = [this.#node, this.#note ?? {}]
    if (adopted.length === 0 || underWay(node).has(old)) return
    await node.cellState!.read()
    if (underWay(node).has(old)) return
    for (const name of memberOf(node.cellState!.tree, old)?.status === 'removed' ? [] : adopted)
      await (await node.load(signals)).remove(name).catch((error: unknown) => {
        if (codeOf(error) !== 'E_NO_SIGNAL') throw error
      })
    await this.note(old, { adopted: [] })
  }

  /** Whether this node still has its interim name, although the member whose name it asked for is revoked. */
  get #lacksName(): boolean {
    const [{ tree }, { self, certificate }] = [this.#node.cellState!, this.#node.membership]
    if (this.#note === undefined || this.#isNameTaken || !revocationOf(tree, this.#note.old)) return false
    return certifiedName(tree, self.peerId) === formatInterimName(certificate?.name ?? '', self.peerId)
  }

  async takeName(): Promise<void> {
    if (!this.#lacksName) return
    const { name, subject: peerId } = this.#node.membership.certificate!
    try {
      await this.#node.cellState!.submit(requestOf(rosterRename, { peerId, name, folded: folded(name) }))
    } catch (error) {
      if (codeOf(error) !== 'E_NAME_TAKEN') throw error
      this.#isNameTaken = true
    }
  }

  check(): Finding[] {
    return [...this.#checkFolders(), ...this.#checkNode()]
  }

  /** Every member can read these, so they name no folder. */
  warnings(): string[] {
    const unplaced = `some folders have no directory here yet; ${kairos('doctor')} prints the \`folder join\` command for each`
    return [
      ...(this.#checkFolders().length > 0 ? [unplaced] : []),
      ...this.#checkNode().map(({ message, remedy }) => `${message}; ${remedy}`),
    ]
  }

  get #ended(): Note | undefined {
    const [node, note] = [this.#node, this.#note]
    return note && node.clock.now() - note.time < REMIND_MS && !underWay(node).has(note.old) ? note : undefined
  }

  #checkFolders(): Finding[] {
    const { folders: all = [], directories = {} } = this.#ended ?? {}
    const joined = new Set(
      this.#node
        .ifRunning(folders)
        ?.listJoined()
        .map(({ id }) => id),
    )
    return all
      .filter(({ id }) => !joined.has(id))
      .map(({ id, name }) => {
        const isClear = all.filter((one) => one.name === name).length === 1 && !name.startsWith('-')
        const adopt = command('folder join', [isClear ? name : id, directories[id] ?? 'DIRECTORY'], { if: 'chosen' })
        return remind(`the folder ${name} has no directory on this machine yet`, suggest`run ${adopt}`)
      })
  }

  #checkNode(): Finding[] {
    const [node, note] = [this.#node, this.#ended]
    if (note === undefined) return []
    const [{ tree }, { peerId }, nameOf] = [node.cellState!, node.membership.self, namesOf(node)]
    if (note.awaitsVote && sleeps(tree, peerId)) {
      const remedy = suggest`give it one with ${command('member always-on', [nameOf(peerId)])}, or run ${command('leave', [], { if: 'chosen' })}`
      return [remind(`this node has not taken over from ${nameOf(note.old)}, so it has no vote`, remedy)]
    }
    if (!revocationOf(tree, note.old) || node.ifRunning(backup)?.hasWholeSince(note.time) !== false) return []
    const { withheld = [] } = note
    const lost = remind(
      `these signals have not moved here: ${someOf(withheld)}`,
      suggest`add them with ${command('signal add', ['NAME'], { if: 'chosen' })}`,
    )
    return [
      ...(withheld.length > 0 ? [lost] : []),
      remind(
        'the backups of the old machine hold a revoked key',
        suggest`make a new one with ${command('backup', ['-o', 'FILE'], { if: 'chosen' })}`,
      ),
    ]
  }
}

function remind(message: string, remedy: string | Advice): Finding {
  const { text, actions } = toAdvice(remedy)
  return warning('successor', printable(message), { text: printable(text), actions })
}
