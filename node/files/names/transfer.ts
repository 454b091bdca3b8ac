// The names in `state export` and `state import`.
import { CID } from 'multiformats/cid'
import { pinOf, requestOf, type Tree } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { PRIVATE } from '../../base/host/audience.ts'
import type { Asker } from '../../base/http/caller.ts'
import { audienceOf, setShare } from '../../mesh/shares/index.ts'
import { agreedNames, editClaims, follows, pinCidOfText, SET_APART, timeOf, type NameValue } from '../pins/index.ts'
import type { CellNames } from './cell-names.ts'
import { NAME, nameSet } from './commands.ts'
import { refuseUnread, setNameMeant } from './guards.ts'
import { keepText, rowOf } from './history.ts'
import { isKept, unnumberedValues } from './migration/values.ts'
import { isSetName, namesIn, newestOf, versionsOf } from './model.ts'
import { termsFor } from './pin-versions.ts'
import { EXPORTED_AT_ONCE, type NameExportRow, type NameImportDocument } from './schemas.ts'
import { requireMayName } from './set-name.ts'
import { KIND } from './sharing.ts'
import { usualName } from './spelling.ts'

/** A long history takes several rows, of which that with the oldest versions comes first. */
export function* exportRows(tree: Tree, withAdded = true): Generator<NameExportRow> {
  for (const { name, keep } of namesIn(tree)) {
    const kind = isSetName(tree, name) ? 'set' : 'added'
    const left = Array.from(
      versionsOf(tree, name).filter(({ isSet }) => isSet || withAdded),
      rowOf,
    )
    while (left.length > 0) {
      const versions = left.splice(-EXPORTED_AT_ONCE)
      const hasNewer = left.length > 0 || unnumberedValues(tree, name).length > 0
      yield { type: 'name', name, kind, ...(hasNewer ? { hasNewer } : keepText(keep)), versions }
    }
  }
  for (const name of agreedNames.keys(tree)) {
    const versions = unnumberedValues(tree, name).map(([cid, by, time]) => ({ cid, by, time: timeOf(time) }))
    if (versions.length > 0) yield { type: 'name', name, versions }
  }
}

/** The caller has read the state, and the pins of the export are there already. */
export async function importRows(
  names: CellNames,
  rows: readonly NameExportRow[],
  asker: Asker,
): Promise<NameImportDocument> {
  const document: Required<NameImportDocument> = { imported: 0, refused: [], replaced: [] }
  async function importName(name: string, ofName: readonly NameExportRow[]): Promise<void> {
    try {
      for (const row of ofName) {
        for (const cid of row.versions.map((version) => pinCidOfText(version.cid))) {
          await requireMayName(names.node, { name: usualName(name), cid }, asker)
          await names.node.content.guardOf(asker)?.requireBelow(CID.parse(cid), {}, asker.signal)
        }
        const message = await importRow(names, { ...row, name: usualName(name) }, asker)
        if (message !== undefined) document.replaced.push({ name, message })
        if (!row.hasNewer) document.imported++
      }
    } catch (error) {
      document.refused.push({ name, code: codeOf(error), message: messageOf(error) })
    }
  }
  await Promise.all(
    Array.from(
      Map.groupBy(rows, ({ name }) => name),
      ([name, ofName]) => importName(name, ofName),
    ),
  )
  const { replaced, ...counts } = document
  return { ...counts, ...(replaced.length > 0 && { replaced }) }
}

/** @returns what the row has replaced */
async function importRow(names: CellNames, row: NameExportRow, asker: Asker): Promise<string | undefined> {
  const { node, cell, own, migration } = names
  const { name, kind = 'set' } = row
  if (kind === 'set' && !NAME.test(name))
    throw new CodedError('E_INVALID_INPUT', 'a set name has 1 to 64 of a–z, 0–9, ".", "_" and "-"')
  if (kind === 'set') own.checkNew(name)
  const before = (await own.history(name, asker))?.versions().next().value
  const newest = row.versions[0]!
  const cid = pinCidOfText(newest.cid)
  if (kind === 'set' && !row.hasNewer) refuseUnread(cell.tree, name, cid)
  const isReplaced =
    before !== undefined && before.cid !== cid && !row.hasNewer && Date.parse(newest.time) <= before.time
  const keepsFollowed = isReplaced && follows.get(cell.tree, name) !== undefined
  // An old export moves a name back. The pin that follows the name would then give up the newer content.
  if (keepsFollowed) await keepFollowed(names, name, asker)
  if (row.kind === undefined) {
    const past = row.versions
      .slice(0, 10)
      .map(({ by, time, ...one }): NameValue => [pinCidOfText(one.cid), by, Date.parse(time)])
    if (!isSetName(cell.tree, name)) await setShare(cell, { kind: KIND, name, audience: PRIVATE })
    await cell.submit(requestOf(nameSet, { name, cid, by: node.membership.self.peerId, past }))
    if (await migration.isPossible()) await migration.convert(name, asker)
  } else if (kind === 'added' && setNameMeant(cell.tree, name) === name) {
    await importVersions(names, { ...row, name: SET_APART + name }, asker)
    return row.hasNewer
      ? undefined
      : `it is a set name here, so the versions of the file are now called ${SET_APART}${name}`
  } else await importVersions(names, row, asker)
  if (before === undefined || before.cid === cid || row.hasNewer || (row.kind !== undefined && !isReplaced))
    return undefined
  return `it stood for ${before.cid}, and now stands for ${cid}${keepsFollowed ? '; the newer version stays pinned for the owner' : ''}`
}

async function keepFollowed({ node, cell }: CellNames, name: string, asker: Asker): Promise<void> {
  const cidsOf = (follow?: { held: string; next: string | null } | null): string[] =>
    [follow?.held, follow?.next].filter((one) => typeof one === 'string')
  // The record of an IPNS name may have chosen them, and the owner's claim makes them ordinary content.
  for (const cid of cidsOf(follows.get(cell.tree, name)))
    await node.content.guardOf(asker)?.requireBelow(CID.parse(cid), {}, asker.signal)
  await editClaims({ cell, self: node.membership.self.peerId }, (edit) => {
    for (const cid of cidsOf(edit.follow(name))) edit.keepForOwner(name, cid)
  })
}

/** Adds the versions that are newer than those of the name. The newest of all becomes the next version in any case. */
async function importVersions(
  { node, cell, versions, migration }: CellNames,
  row: NameExportRow,
  asker: Asker,
): Promise<void> {
  const { name, kind, keep, hasNewer } = row
  await migration.convert(name, asker)
  const isSeen =
    kind === 'set' && (audienceOf(cell.tree, KIND, name).length > 0 || follows.get(cell.tree, name) !== undefined)
  const last = newestOf(cell.tree, name)
  for (const [at, { number, by, bytes, files, ...version }] of [...row.versions.entries()].reverse()) {
    const [cid, time, isNewest] = [pinCidOfText(version.cid), Date.parse(version.time), at === 0 && !hasNewer]
    const expires = version.expires === undefined ? null : Date.parse(version.expires)
    const isNewer = last === undefined || time > last.time || (time === last.time && (number ?? 0) > last.number)
    // Those who follow a name must not see it pass through its past.
    if ((expires ?? Infinity) <= node.clock.earliest() || !(isNewest || (isNewer && !isSeen))) continue
    if (!isKept(cell.tree, cid) && !(await node.content.has(CID.parse(cid)))) {
      if (isNewest)
        throw new CodedError('E_PIN_UNKNOWN', `its newest version ${cid} is not pinned, and the file has no pin for it`)
      continue
    }
    const terms = termsFor(cid, { ...JSON.parse(JSON.stringify(pinOf(cell.tree, cid)?.asked ?? {})), expires })
    const set = kind === 'set' && { set: {} }
    await versions.add({
      name,
      cid,
      by,
      bytes,
      files,
      terms,
      ...set,
      allowEmpty: true,
      ...(isNewest && { keep }),
      ...(isNewer && { past: { time, number } }),
    })
  }
}
