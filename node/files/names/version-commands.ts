// The commands that change the rows of `model.ts`. Each names the revision of the name that its proposer has seen, so the
// guards and the rules for old versions live with the proposer, and can change without a new command.
import { z } from 'zod'
import {
  defineCommand,
  MAX_GROWTH,
  noteShared,
  isUnconfirmed,
  pinOf,
  pinSpecSchema,
  requireVersion,
  type Draft,
  type Result,
} from '../../../consensus/cell-state/index.ts'
import { cellSchema } from '../../../protocols/admission/names.ts'
import { includesCell, type Audience } from '../../base/host/audience.ts'
import { audienceOf, MAX_CELLS, shareOf, shares, shareSet } from '../../mesh/shares/index.ts'
import {
  agreedNames,
  firstVersionOf,
  firstVersions,
  forgetVersionClaim,
  namesOn,
  newestOfSet,
  noteVersionClaim,
  repin,
  writeFirstVersions,
  type NameValue,
} from '../pins/index.ts'
import { NAME } from './commands.ts'
import {
  dueRecord,
  idOf,
  isSetName,
  KEY,
  nameIn,
  nameRecord,
  nameSchema,
  newestOf,
  versionIn,
  versionRecord,
  versionSchema,
  type Name,
  type Version,
} from './model.ts'

const SINCE = 12
export const MAX_AT_ONCE = 64
const OK = { ok: true } as const
const CHANGED = { ok: false, code: 'E_NAME_CHANGED' } as const
const MALFORMED = { ok: false, code: 'E_COMMAND_MALFORMED' } as const

const { name, revision, keep, source, keepers, dueAt } = nameSchema.shape
const { number, cid, by, time, bytes, files, terms, claimant } = versionSchema.shape
const { name: label, metadata, priority, allocations } = pinSpecSchema.shape
/** `seen` is the revision of the name, or 0 for none. */
const about = { name, seen: revision }
/** The claims that stood in for a version before it was one. */
const ends = z.array(z.string().max(160)).max(4)

/** The rows of one name while a command changes them. */
class NameDraft {
  readonly row: Name
  readonly #draft: Draft
  readonly #dueBefore: number | undefined

  constructor(draft: Draft, text: string) {
    this.#draft = draft
    this.row = nameIn(draft.tree, text) ?? { name: text, revision: 0, last: 0, count: 0, bytes: 0 }
    this.#dueBefore = this.row.dueAt
  }

  put(version: Version): void {
    const [draft, { row }] = [this.#draft, this]
    const { number, cid, terms } = version
    draft.set(KEY.version(row.name, number), versionRecord, version)
    if (terms !== undefined) noteVersionClaim(draft, cid, idOf(row.name), this.#claimOf(version))
    if (terms?.expires !== undefined)
      draft.set(KEY.expiry(terms.expires, row.name, number), dueRecord, [row.name, number])
    Object.assign(row, {
      last: Math.max(row.last, number),
      count: row.count + 1,
      bytes: row.bytes + (version.bytes ?? 0),
    })
  }

  delete(version: Version): void {
    const [draft, { row }] = [this.#draft, this]
    const { number, cid, terms } = version
    draft.delete(KEY.version(row.name, number))
    if (terms !== undefined) forgetVersionClaim(draft, cid, idOf(row.name), this.#claimOf(version))
    if (terms?.expires !== undefined) draft.delete(KEY.expiry(terms.expires, row.name, number))
    Object.assign(row, { count: row.count - 1, bytes: row.bytes - (version.bytes ?? 0) })
  }

  /** Writes the name, or removes it if it has no version. A refusal among the results undoes the whole command. */
  finish(...results: Result[]): Result {
    const [draft, { row }] = [this.#draft, this]
    const refusal = results.find(({ ok }) => !ok)
    if (refusal !== undefined) {
      draft.discard()
      return refusal
    }
    if (this.#dueBefore !== undefined) draft.delete(KEY.due(this.#dueBefore, row.name))
    if (row.count === 0) draft.delete(KEY.name(row.name))
    else draft.set(KEY.name(row.name), nameRecord, { ...row, revision: draft.index })
    if (row.count > 0 && row.dueAt !== undefined) draft.set(KEY.due(row.dueAt, row.name), dueRecord, [row.name, 0])
    requireVersion(draft, SINCE)
    return OK
  }

  #claimOf({ number, time, terms, isSet, claimant }: Version) {
    return { name: this.row.name, number, time, terms: terms!, isSet, ...(claimant !== undefined && { claimant }) }
  }
}

const valueOf = ({ cid, by, time }: Version): NameValue => [cid, by, time]

function mirror(draft: Draft, text: string, values: NameValue[]): Result {
  if (agreedNames.get(draft.tree, text)?.join() === values.join()) return OK
  noteShared(draft)
  return agreedNames.set(draft, text, values)
}

/** A cell that could read the version before keeps its first version, and any other begins at the newest. */
function setReaders(draft: Draft, text: string, audience: Audience | undefined, [before, newest]: number[]): Result {
  const [had, known] = [before === 0 ? [] : audienceOf(draft.tree, 'name', text), firstVersions(draft.tree, text)]
  const stored = shares.get(draft.tree, `name/${text}`)?.audience ?? []
  // The readers of an unconfirmed share read nothing, but keep their first versions until the owner has decided.
  if (audience === undefined && before !== 0 && isUnconfirmed(draft.tree, { kind: 'name', name: text })) return OK
  const isSame = [stored, shareOf(draft.tree, 'name', text)?.audience ?? []].every((one) => `${one}` === `${audience}`)
  const result =
    audience === undefined || isSame
      ? OK
      : shareSet.apply(draft, { key: `name/${text}`, share: { audience: [...audience] } })
  if (audience !== undefined && !isSame) noteShared(draft)
  const has = audienceOf(draft.tree, 'name', text)
  const readers = [
    ...has,
    ...had.filter((cell) => includesCell(has, cell)),
    ...known.keys().filter((cell) => includesCell(has, cell)),
  ]
  const firstOf = (cell: string): number =>
    includesCell(had, cell) ? Math.min(firstVersionOf(known, cell), before!) : newest!
  writeFirstVersions(draft, text, new Map(readers.map((cell) => [cell, firstOf(cell)])))
  return result
}

/** `add --name` has also labelled the pin. If other names keep that pin, the label must not go on standing for it. */
function withoutLabel({ tree }: Draft, content: string, text: string) {
  const names = (): IteratorObject<string> => namesOn(tree, content).map((claim) => claim.name)
  const isLeft = pinOf(tree, content)?.name === text && !names().next().done && !names().some((one) => one === text)
  return isLeft ? { description: { name: '' } } : {}
}

/** Whether the newest version is given again. A history that is brought over may have the same bytes under two numbers. */
export function isAgain(newest: Version | undefined, given: { cid: string; number?: number | undefined }): boolean {
  return newest?.cid === given.cid && (given.number ?? 0) <= newest.number
}

/** Pins content and makes it the newest version. The bytes of the newest version make no new one, but get the given terms. */
export const versionAdd = defineCommand({
  type: 'version-add',
  since: SINCE,
  schema: {
    ...about,
    version: z.strictObject({
      cid,
      by,
      bytes,
      files,
      terms,
      claimant,
      number: number.max(2 ** 40).exactOptional(),
      time: time.exactOptional(),
    }),
    description: z.strictObject({ name: label, metadata, priority, allocations }).exactOptional(),
    ends,
    source,
    keep: keep.unwrap().nullable().exactOptional(),
    /** It makes the name a set one. `was` is the value that others can prove now. */
    set: z
      .strictObject({
        was: cid.nullable(),
        audience: z.array(cellSchema).max(MAX_CELLS).exactOptional(),
        keepers,
        dropsPrevious: z.literal(true).exactOptional(),
        isPublic: z.boolean().exactOptional(),
      })
      .exactOptional(),
  },
  grows: MAX_GROWTH,
  apply(draft, { name: text, seen, version: given, description, ends: ended, set, ...fields }) {
    const edit = new NameDraft(draft, text)
    const { row } = edit
    if (set !== undefined && !NAME.test(text)) return MALFORMED
    const was = isSetName(draft.tree, text) ? newestOfSet(draft.tree, text) : null
    if (row.revision !== seen || was !== (set?.was ?? null)) return CHANGED
    const previous = newestOf(draft.tree, text)
    const same = isAgain(previous, given) && (was ?? given.cid) === given.cid ? previous : undefined
    const { claimant: author, ...content } = given
    const isOfOne = (one: { claimant?: string } | undefined): boolean =>
      author !== undefined && (one === undefined || one.claimant === author)
    const { claimant: _claimant, ...before } = same ?? { claimant: undefined }
    const version: Version = {
      ...before,
      ...content,
      ...(isOfOne(same) && { claimant: author! }),
      number: same?.number ?? Math.max(row.last + 1, given.number ?? 0),
      by: same?.by ?? given.by,
      time: same?.time ?? given.time ?? draft.time,
      isSet: set !== undefined,
    }
    if (set === undefined) {
      if (isOfOne(previous && row)) row.claimant = author!
      else delete row.claimant
      row.wasAdded = true
    }
    const dropped = same ?? (set?.dropsPrevious && previous)
    if (dropped) edit.delete(dropped)
    edit.put(version)
    if (fields.source !== undefined) row.source = fields.source
    if (fields.keep === null) delete row.keep
    else if (fields.keep !== undefined) row.keep = fields.keep
    if (set?.isPublic) row.publicSince ??= (previous?.cid === was ? previous : version).number
    else delete row.publicSince
    if (set?.keepers?.length) row.keepers = set.keepers
    else delete row.keepers
    if (row.keep !== undefined || row.keepers !== undefined) row.dueAt = 0
    const results: Result[] = []
    if (version.terms) results.push(repin(draft, version.cid, { owner: given.by, description, ends: ended }))
    if (dropped && dropped !== same) results.push(repin(draft, dropped.cid))
    if (set !== undefined) {
      // The readers of a value that has no number have read none of the numbered versions.
      const read = was === null ? 0 : previous?.cid === was ? previous.number : version.number
      results.push(
        setReaders(draft, text, set.audience, [read, version.number]),
        mirror(draft, text, [valueOf(version)]),
      )
    }
    return edit.finish(...results)
  },
})

/**
 * Drops versions, and unpins the content that has no other claim. The newest version of a set name goes only with the
 * name, because its readers would otherwise get a version that was never meant for them.
 */
export const versionsDrop = defineCommand({
  type: 'versions-drop',
  since: SINCE,
  schema: {
    ...about,
    numbers: z.array(number).max(MAX_AT_ONCE),
    /** It removes a set name that has this value, with its share. No version may remain. */
    removes: cid.exactOptional(),
  },
  grows: 0,
  apply(draft, { name: text, seen, numbers, removes }) {
    const edit = new NameDraft(draft, text)
    const value = isSetName(draft.tree, text) ? newestOfSet(draft.tree, text) : undefined
    const dropped = [...new Set(numbers)].flatMap((one) => versionIn(draft.tree, text, one) ?? [])
    const newest = newestOf(draft.tree, text)
    const isBeheaded = value !== undefined && newest?.cid === value && numbers.includes(newest.number)
    const isRemoval = removes === value && dropped.length === edit.row.count
    if (edit.row.revision !== seen || (removes === undefined ? isBeheaded : !isRemoval)) return CHANGED
    for (const version of dropped) edit.delete(version)
    const results = [...new Set(dropped.map((version) => version.cid))].map((one) =>
      repin(draft, one, withoutLabel(draft, one, text)),
    )
    if (removes !== undefined) {
      results.push(
        agreedNames.delete(draft, text),
        shareSet.apply(draft, { key: `name/${text}`, share: { audience: [] } }),
      )
      writeFirstVersions(draft, text, new Map())
      noteShared(draft)
    }
    return edit.finish(...results)
  },
})

/** Changes the rule for old versions, the work that is due, or the copies and expiries of versions. Null removes a field. */
export const nameUpdate = defineCommand({
  type: 'name-update',
  since: SINCE,
  schema: {
    ...about,
    keep: keep.unwrap().nullable().exactOptional(),
    keepers: z.null().exactOptional(),
    dueAt: dueAt.unwrap().nullable().exactOptional(),
    terms: z
      .array(z.tuple([number, terms.unwrap()]))
      .max(MAX_AT_ONCE)
      .exactOptional(),
  },
  // A full state must still take a rule that prunes it.
  grows: 0,
  apply(draft, { name: text, seen, terms: changed = [], ...fields }) {
    const edit = new NameDraft(draft, text)
    if (edit.row.revision !== seen || seen === 0) return CHANGED
    for (const key of ['keep', 'keepers', 'dueAt'] as const)
      if (fields[key] === null) delete edit.row[key]
      else if (fields[key] !== undefined) Object.assign(edit.row, { [key]: fields[key] })
    const results = changed.map(([one, wanted]) => {
      const version = versionIn(draft.tree, text, one)
      if (version?.terms === undefined) return CHANGED
      edit.delete(version)
      edit.put({ ...version, terms: wanted })
      return repin(draft, version.cid)
    })
    return edit.finish(...results)
  },
})

/** Numbers the values that `name-set` has written, and leaves the newest value as it is. `versions` has the oldest first. */
export const nameAdopt = defineCommand({
  type: 'name-adopt',
  since: SINCE,
  schema: {
    ...about,
    was: z.tuple([cid, by, time]),
    versions: z.array(z.strictObject({ cid, by, time, bytes, terms, ends })).max(MAX_AT_ONCE),
  },
  grows: MAX_GROWTH,
  apply(draft, { name: text, seen, was, versions }) {
    const edit = new NameDraft(draft, text)
    const value = isSetName(draft.tree, text) ? agreedNames.get(draft.tree, text)![0]! : undefined
    const isGone = versions.some((one) => one.terms !== undefined && pinOf(draft.tree, one.cid) === undefined)
    if (edit.row.revision !== seen || value?.join() !== was.join() || isGone) return CHANGED
    const results = versions.map(({ ends: ended, ...version }) => {
      edit.put({ ...version, number: edit.row.last + 1, isSet: true })
      return repin(draft, version.cid, { ends: ended })
    })
    const newest = newestOf(draft.tree, text)
    // A value whose content is gone stays in front of the versions.
    const values = newest === undefined || valueOf(newest).join() === was.join() ? [was] : [was, valueOf(newest)]
    writeFirstVersions(draft, text, new Map())
    return edit.finish(...results, mirror(draft, text, values))
  },
})

export const VERSION_COMMANDS = [versionAdd, versionsDrop, nameUpdate, nameAdopt]
