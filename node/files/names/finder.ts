import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { isCellAway, readsOf, untilUpdated, type PinDocument, type PinReads, type Resolved } from '../pins/index.ts'
import { choose, demandAsSpelt, demandToRead, historyOf, mayRead, visibleTo, type History } from './history.ts'
import { notesOf } from './migration/notes.ts'
import { isSetName } from './model.ts'
import type { OwnNames } from './own-names.ts'
import { findName } from './peer-routes.ts'
import type { NameProofs } from './proofs.ts'
import { isExplicit, readingsOf, segmentsOf, type Reading } from './spelling.ts'

/** The shortest accepted beginning of a CID. Most CIDs begin with the same seven characters. */
const BEGINNING = /^ba[a-z2-7]{8,238}$/
const MAX_LABEL_CHARS = 255
const MAX_NAMED = 3

export interface Question extends Asker {
  text: string
  at?: string | undefined
  /** Without a quorum, an added name is answered as this node knows it. */
  mayBeOld?: boolean | undefined
}

type HistoryOf = (name: string) => Promise<History | undefined>

/** Finds what a text means in this node's own cell: the beginning of a CID, a name, or the label of one pin. */
export class Finder {
  readonly #node: NodeContext
  readonly #own: OwnNames | undefined
  readonly #proofs: Pick<NameProofs, 'isCell' | 'find'>

  constructor(node: NodeContext, own: OwnNames | undefined, proofs: Pick<NameProofs, 'isCell' | 'find'>) {
    this.#node = node
    this.#own = own
    this.#proofs = proofs
  }

  /** @returns undefined if the cell has nothing of that name @throws {CodedError} E_NO_QUORUM, E_FORBIDDEN, E_VERSION_UNKNOWN */
  find(question: Question): Promise<Resolved | undefined> {
    if (this.#own !== undefined) return this.#inCell(question, this.#own)
    return this.#node.membership.self.role === 'light'
      ? this.#throughCell(question)
      : this.#byNotes(question, this.#node.operations.pins)
  }

  /** Returns the history of a name where no state is at hand: from the notes of pins, or from a proof. */
  async withoutState(
    name: string,
    reads: Pick<PinReads, 'list'>,
    asker: Asker,
    asksProof: boolean,
  ): Promise<History | undefined> {
    const values = asksProof ? await this.#proofs.find(this.#node.membership.self.cell, name, asker) : undefined
    if (values !== undefined)
      return historyOf(
        name,
        'set',
        values.map(([cid, by, time]) => ({ cid, by, time })),
      )
    const notes = (await notesOf(reads, name, asker)).map(({ cid, by, time }, at) => ({
      cid,
      by,
      time,
      number: at + 1,
    }))
    return notes.length === 0 ? undefined : historyOf(name, 'added', notes.toReversed())
  }

  async #inCell(question: Question, own: OwnNames): Promise<Resolved | undefined> {
    const { text, stale } = question
    const cell = this.#node.cellState!
    const isSet = isExplicit(text) && isSetName(cell.tree, readingsOf(text)[0]?.name ?? '')
    // The name of another cell comes with a proof, whatever this node has missed of its own cell.
    const isSure = stale || (!isSet && this.#isOfCell(text))
    const confirm = (): Promise<void> | undefined =>
      isSet ? cell.requireCurrent() : cell.read().catch(() => cell.requireCurrent())
    const doubt = isSure ? undefined : await confirm()?.catch((error: unknown) => error)
    const found = await this.#search(
      question,
      (name) => own.history(name, question),
      readsOf(this.#node.operations.pins, true),
    )
    return doubt === undefined ? found : unsure(question, found, doubt, 'this node has no quorum')
  }

  async #throughCell(question: Question): Promise<Resolved | undefined> {
    const { text, at, stale, mayBeOld, caller, signal } = question
    const { pins } = this.#node.operations
    const own: Pick<PinReads, 'list'> = {
      list: (filter, page) => pins.list({ ...filter, local: true }, page, question),
    }
    const ask = async (): Promise<Resolved | undefined> => {
      const params = { text, ...(at !== undefined && { at }), stale, mayBeOld: mayBeOld === true }
      const found = await callCell(
        this.#node,
        findName,
        { ...params, withoutAdded: !mayRead(caller, 'added', '') },
        { signal },
      )
      if (found === null || (found.kind !== 'set' && !mayRead(caller, found.kind, ''))) return undefined
      demandToRead(caller, found.kind, found.name ?? '')
      return found.kind === 'set' ? found : ((await this.#waiting(question)) ?? found)
    }
    try {
      const found = await untilUpdated(ask(), () => this.#byNotes(question, readsOf(pins, stale), true))
      return found ?? (await this.#byNotes(question, own))
    } catch (error) {
      if (!isCellAway(error)) throw error
      // A proof that this node has seen of late may still answer for a set name.
      const found = await this.#byNotes(question, own, isExplicit(text) && !this.#isOfCell(text))
      if (found?.kind === 'set' || this.#isOfCell(text) || (stale && found)) return found
      return unsure(
        question,
        found,
        error,
        codeOf(error) === 'E_NO_QUORUM' ? 'its cell has no quorum' : 'this node reaches no full node',
      )
    }
  }

  #byNotes(question: Question, reads: Pick<PinReads, 'list'>, asksProof = false): Promise<Resolved | undefined> {
    return this.#search(question, (name) => this.withoutState(name, reads, question, asksProof), reads)
  }

  #isOfCell(text: string): boolean {
    const [first, second] = segmentsOf(text)
    return isExplicit(text) && second !== undefined && this.#proofs.isCell(first)
  }

  async #search(question: Question, find: HistoryOf, reads: Pick<PinReads, 'list'>): Promise<Resolved | undefined> {
    const { text, at, caller } = question
    const [first, ...below] = segmentsOf(text)
    const seesPins = mayRead(caller, 'pin', '')
    const page = { limit: MAX_NAMED, order: 'cid', after: first } as const
    const begun =
      seesPins && !isExplicit(text) && BEGINNING.test(first) ? (await reads.list({}, page, question)).pins : []
    const whole = onlyOne(
      begun.filter(({ cid }) => cid.startsWith(first)),
      `begin with ${first}`,
    )
    if (whole !== undefined) return { path: [whole, ...below].join('/'), kind: 'pin' }
    for (const reading of readingsOf(text)) {
      const history = await find(reading.name)
      if (history?.kind === 'set' && !seesPins && !mayRead(caller, 'set', history.name)) demandAsSpelt(caller, text)
      if (history?.kind === 'set') demandToRead(caller, 'set', history.name)
      // An added name never hides a cell.
      else if (!seesPins || (this.#isOfCell(text) && reading.below.length > 0)) continue
      const waiting = history?.kind === 'set' ? undefined : await this.#waiting(question, [reading])
      if (waiting !== undefined) return waiting
      if (history === undefined || (history.kind === 'added' && this.#isOfCell(text))) continue
      const { cid, number } = choose(visibleTo(caller, history), { back: reading.back, at })
      return {
        path: [cid, ...reading.below].join('/'),
        kind: history.kind,
        name: history.name,
        ...(number !== undefined && { number }),
      }
    }
    return seesPins && !this.#isOfCell(text) ? labelled(text, reads, question) : undefined
  }

  /** Content that waits for the cell is the newest version of its name on the node that has added it. */
  async #waiting(
    { text, at }: Question,
    readings: Reading[] = readingsOf(text).slice(0, 1),
  ): Promise<Resolved | undefined> {
    const [reading] = readings
    const cid =
      at === undefined && reading?.back === 0 ? await this.#node.pins?.deferred.newest(reading.name) : undefined
    return cid === undefined
      ? undefined
      : { path: [cid, ...reading!.below].join('/'), kind: 'added', name: reading!.name }
  }
}

function unsure({ text, mayBeOld }: Question, found: Resolved | undefined, cause: unknown, why: string): Resolved {
  if (mayBeOld && found !== undefined && found.kind !== 'set') return { ...found, unsure: why }
  const message =
    found === undefined
      ? `this node cannot know what ${text.slice(0, MAX_LABEL_CHARS)} means`
      : `${text} may have a newer version`
  const isAlone = codeOf(cause) === 'E_PEER_UNREACHABLE'
  throw new CodedError(isAlone ? 'E_PEER_UNREACHABLE' : 'E_NO_QUORUM', `${message}, because ${messageOf(cause)}`, {
    hint: isAlone
      ? `give the CID, or ask again when a full node is connected; ${kairos('status')} shows who is away`
      : 'start the voters that are away; `cat`, `get`, `ls` and `diff` read the last known version with --stale',
  })
}

/** A label need not be unique, so it stands for a CID only if one pin has it. Those of npm packages begin with @ too. */
export async function labelled(
  text: string,
  reads: Pick<PinReads, 'list'>,
  asker: Asker,
): Promise<Resolved | undefined> {
  const [first = '', ...below] = text.split('/')
  for (const [label, path] of new Map<string, string[]>([
    [text, []],
    [first, below],
  ])) {
    // Most pins have no label: an empty variable of a script must mean none of them.
    if (label.trim() === '' || label.length > MAX_LABEL_CHARS) continue
    const { pins } = await reads.list({ name: label }, { limit: 100, order: 'name' }, asker)
    const isHosted = ({ claims }: PinDocument): boolean =>
      label.startsWith('@') && claims?.some(({ kind }) => kind === 'host') === true
    const cid = onlyOne(
      pins.filter((pin) => pin.name === label && !isHosted(pin)),
      `are called ${label}`,
    )
    if (cid !== undefined) return { path: [cid, ...path].join('/'), kind: 'pin' }
  }
  return undefined
}

/** The refusal names the newest, with their times. */
function onlyOne(pins: PinDocument[], how: string): string | undefined {
  if (pins.length <= 1) return pins[0]?.cid
  const newest = pins.toSorted((a, b) => Date.parse(b.created) - Date.parse(a.created)).slice(0, MAX_NAMED)
  const named = newest.map(({ cid, created }) => `${cid} (pinned ${created})`).join(' or ')
  throw new CodedError('E_INVALID_INPUT', `${pins.length} pins ${how}`, { hint: `give the CID: ${named}` })
}
