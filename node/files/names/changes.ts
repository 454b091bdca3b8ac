// The routes that change names. Each change of a set name is an event, and so in the journal of this node.
import { pinOf } from '../../../consensus/cell-state/index.ts'
import { command, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { parsePath } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { demand, mayAccess } from '../../base/http/rights.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import type { Asker } from '../../base/http/caller.ts'
import { audienceOf } from '../../mesh/shares/index.ts'
import {
  ClaimEdit,
  claimOf,
  termsOf,
  newestOfSet,
  OWNER,
  parseKeep,
  pinCidOf,
  plainName,
  type VersionOutcome,
} from '../pins/index.ts'
import { isOthers, refuseUnread, setNameMeant } from './guards.ts'
import { authorsOf, entryOf, type NameParts } from './handlers.ts'
import { choose, keepText, mayRead, visibleTo, type History, type Listed } from './history.ts'
import type { CellNames } from './cell-names.ts'
import { removeValues } from './migration/values.ts'
import { isModel } from './model-names.ts'
import { isSetName, nameIn, newestOf, versionIn, versionsOf } from './model.ts'
import { isNewest } from './pin-versions.ts'
import type * as routes from './routes.ts'
import { checkFollowers, moveName, nameChanged } from './set-name.ts'
import { KIND } from './sharing.ts'
import { usualName, withoutStep } from './spelling.ts'
import { authorOf, claimantOf, demandToWrite } from './writers.ts'

interface Chosen {
  name: string
  at?: string
}

const MAX_TOLD = 16

export function changing(route: typeof routes, parts: NameParts): Handler[] {
  const { node, inCell, resolver, ipns } = parts
  const { peerId: self } = node.membership.self
  return [
    serve(route.setName, async ({ params, asker }) => {
      const { name } = params
      const { cid, by, was, wasSet, version, heldBack } = await moveName(inCell(), resolver, params, asker)
      await ipns.onSet(name)
      // Whoever may read the set name hears of this, but may have no right to what was added under it.
      if (was !== cid) node.events.publish('name', { change: 'set', name, cid, was: wasSet ? was : null, by })
      const audience = [...audienceOf(inCell().cell.tree, KIND, name)]
      const about = { ...(heldBack && { heldBack }), ...(audience.length > 0 && { audience }) }
      return { ...(await described(parts, name, { cid, by, version }, asker)), ...about, was }
    }),
    serve(route.revertName, ({ params, asker }) => revert(route, parts, params, asker)),
    serve(route.removeName, ({ params, asker }) => remove(parts, params, asker)),
    serve(route.keepVersions, async ({ params, caller, signal, asker }) => {
      const [{ cell, versions, migration, upkeep }, name] = [inCell(), await wholeName(parts, params.name, asker)]
      await migration.convert(name, asker)
      await versions.setKeep(name, parseKeep(params.keep) ?? null, () => demandToWrite(caller, cell.tree, name))
      const dropped = await upkeep.settle(name, signal)
      const isWaiting = (nameIn(cell.tree, name)?.dueAt ?? Infinity) <= node.clock.earliest()
      const entry = entryOf(parts, (await inCell().own.history(name, asker)) ?? inCell().own.refuse(name))
      return { ...entry, names: authorsOf(node, [entry]), dropped, isWaiting }
    }),
    serve(route.renameName, ({ params, asker }) => rename(parts, params, asker)),
    serve(route.importNames, async ({ params: { rows }, asker }) => {
      const names = inCell()
      await names.cell.read()
      const changes = rows.flatMap(({ name, kind, versions }) =>
        kind === 'added' ? [] : [[name, versions[0]!.cid] as const],
      )
      await checkFollowers(node, changes, asker)
      const document = await (await import('./transfer.ts')).importRows(names, rows, asker)
      const refused = new Set(document.refused.map(({ name }) => name))
      for (const [name, cid] of changes)
        if (!refused.has(name)) node.events.publish('name', { change: 'set', name, cid, by: self })
      return document
    }),
  ]
}

/** Describes the version that a change has made, although the name may have moved on. */
async function described(
  parts: NameParts,
  name: string,
  made: { cid: string; by: string; version?: VersionOutcome | undefined },
  asker: Asker,
) {
  const history = await parts.inCell().own.history(name, asker)
  const listed = history?.versions(made.version?.number).find(({ cid }) => cid === made.cid) ?? {
    ...made,
    time: parts.node.clock.now(),
  }
  const entry = entryOf(parts, { name, kind: 'set', count: 1, ...history, versions: () => [listed].values() })
  return { ...entry, names: authorsOf(parts.node, [entry]), ...(made.version && { version: made.version }) }
}

/** Finds the name of this cell that a text means, after all that was agreed before. @throws {CodedError} E_NAME_UNKNOWN */
async function meant(
  { node, inCell, proofs, resolver }: NameParts,
  text: string,
  asker: Asker,
): Promise<{ history: History; back: number }> {
  const { caller } = asker
  const { cell, own } = inCell()
  await cell.read()
  for (const spelt of new Set([plainName(text), text].map(usualName)))
    for (const { name, back } of [{ name: spelt, back: 0 }, withoutStep(spelt)]) {
      const history = await own.history(name, asker)
      if (history === undefined) continue
      if (mayRead(caller, 'added', name) || caller.refusal?.('pin.write') === undefined) return { history, back }
      if (history.kind === 'added') continue
      if (!mayAccess(caller, 'name.set', name)) demand(caller, 'name.set', plainName(text))
      return { history: visibleTo(caller, history), back }
    }
  if (!mayRead(caller, 'added', '')) demand(caller, 'name.set', plainName(text))
  const [other] = resolver.parts(text)
  if (other === node.membership.self.cell || !proofs.isCell(other)) return own.refuse(plainName(text))
  throw new CodedError(
    'E_INVALID_INPUT',
    `${plainName(text)} belongs to the cell ${other}, and only that cell can change it`,
    {
      hint: suggest`${command('name set', ['NEW', `@${plainName(text)}`], { if: 'chosen' })} keeps its content under a name of this cell`,
    },
  )
}

async function wholeName(parts: NameParts, text: string, asker: Asker): Promise<string> {
  const { history, back } = await meant(parts, text, asker)
  if (back === 0) return history.name
  throw new CodedError('E_INVALID_INPUT', `${text} is one version, and this command changes a whole name`, {
    hint: `give ${history.name} instead`,
  })
}

async function revert(route: typeof routes, parts: NameParts, { name: text, at }: Chosen, asker: Asker) {
  const [{ node, inCell }, { caller, signal }] = [parts, asker]
  const { cell, versions, migration, upkeep } = inCell()
  const { history, back } = await meant(parts, text, asker)
  const [{ name, kind }, was] = [history, choose(history, { back: 0 }).cid]
  if (kind === 'set') demand(caller, 'name.set', name)
  else demandToWrite(caller, cell.tree, name)
  const { cid, number, bytes, files } = choose(history, { at, back: back > 0 || at !== undefined ? back : 1 })
  if (kind === 'set') refuseUnread(cell.tree, name, cid, number)
  if (kind === 'set') return (await node.api.call(route.setName, { name, cid, was, allowEmpty: true }, asker)).document
  await migration.convert(name, asker)
  const { min, max } = newestOf(cell.tree, name)?.terms ?? {}
  const [by, terms] = [authorOf(caller, node.membership.self.peerId), termsOf({ mode: 'recursive', min, max })]
  const vet = (): void => {
    const isSame = newestOf(cell.tree, name)?.cid === was && !isSetName(cell.tree, name)
    if (!isSame || pinOf(cell.tree, cid) === undefined) throw nameChanged(inCell(), name)
  }
  const version = await versions.add({
    name,
    cid,
    by,
    claimant: claimantOf(caller),
    bytes,
    files,
    terms,
    allowEmpty: true,
    vet,
  })
  await upkeep.settle(name, signal).catch(() => 0)
  return { ...(await described(parts, name, { cid, by, version }, asker)), was }
}

async function remove(parts: NameParts, { name: text, was, at }: Chosen & { was?: string }, asker: Asker) {
  const [{ node, inCell }, { caller }] = [parts, asker]
  const { cell, own } = inCell()
  const { history, back } = await meant(parts, text, asker)
  const [{ name, kind }, newest] = [history, choose(history, { back: 0 })]
  const chosen = back > 0 || at !== undefined ? choose(history, { back, at }) : undefined
  const vet = (): void => {
    const version = chosen && (versionIn(cell.tree, name, chosen.number!) ?? {})
    if (isModel(cell.tree, name)) demand(caller, 'name.set', name)
    else demandToWrite(caller, cell.tree, name, version)
    const now = newestOfSet(cell.tree, name) ?? newestOf(cell.tree, name)?.cid ?? newest.cid
    if (now !== (was === undefined ? newest.cid : pinCidOf(parsePath(was).root))) throw nameChanged(inCell(), name)
  }
  if (kind === 'set') vet()
  const entry = entryOf(parts, { ...history, versions: () => [chosen ?? newest].values() })
  const cids = new Set(
    chosen
      ? [chosen.cid]
      : history
          .versions()
          .take(1000)
          .map(({ cid }) => cid),
  )
  await (chosen ? dropOne(inCell(), history, chosen, vet, asker) : removeAll(inCell(), history, vet, asker))
  const by = authorOf(caller, node.membership.self.peerId)
  if (kind === 'set' && !chosen) node.events.publish('name', { change: 'removed', name, was: newest.cid, by })
  const isOwners = (cid: string): boolean => claimOf(new ClaimEdit(cell.tree).get(cid), OWNER) !== undefined
  const stillPinned = cids.values().filter(isOwners).take(MAX_TOLD).toArray()
  const now = chosen ? ((await own.history(name, asker))?.versions().next().value?.cid ?? null) : null
  const outcome = { dropped: chosen ? 1 : history.count, now, ...(stillPinned.length > 0 && { stillPinned }) }
  return { ...entry, names: authorsOf(node, [entry]), ...outcome }
}

async function removeAll(
  { node, cell, versions, migration }: CellNames,
  history: History,
  vet: () => void,
  asker: Asker,
): Promise<void> {
  const { name, kind } = history
  const hasOnlyValues = nameIn(cell.tree, name) === undefined && !(await migration.isPossible())
  if (kind === 'set' && (isModel(cell.tree, name) || hasOnlyValues))
    return removeValues({ cell, self: node.membership.self.peerId }, name, choose(history, { back: 0 }).cid)
  await migration.convert(name, asker)
  await versions.remove(name, vet)
}

async function dropOne(
  { cell, versions, migration }: CellNames,
  history: History,
  { number, cid }: Listed,
  vet: () => void,
  asker: Asker,
): Promise<void> {
  const { name, kind } = history
  if (kind === 'set' && number === choose(history, { back: 0 }).number)
    throw isNewest(name, `version ${number} was not dropped, because it`)
  await migration.convert(name, asker)
  const isThere = (): boolean => versionIn(cell.tree, name, number!)?.cid === cid
  if (!isThere())
    throw new CodedError(
      'E_INVALID_INPUT',
      `${name} has its own rule for old versions, so one of them cannot be dropped`,
      {
        hint: `an imported name keeps no versions, and ${kairos('model add --keep')} says how many a model keeps`,
      },
    )
  await versions.drop(name, () => (isThere() ? (vet(), [{ number: number! }]) : []))
}

/** The new name gets every version before the old one loses any. */
async function rename(parts: NameParts, params: { name: string; to: string }, asker: Asker) {
  const [{ node, inCell }, { caller }] = [parts, asker]
  const { cell, versions, migration, own } = inCell()
  const [name, to] = [await wholeName(parts, params.name, asker), usualName(params.to)]
  if (to.trim() === '')
    throw new CodedError('E_INVALID_INPUT', 'the new name has only spaces, so nothing could read it')
  if (isSetName(cell.tree, name))
    throw new CodedError('E_INVALID_INPUT', `${name} is a set name, on which others rely, so it cannot be renamed`, {
      hint: `${kairos(`name set NEW @${name}`)} gives its newest version a second name`,
    })
  await Promise.all([name, to].map((one) => migration.convert(one, asker)))
  demandToWrite(caller, cell.tree, name)
  const all = [...versionsOf(cell.tree, name)].reverse()
  // An interrupted rename has left the first versions under the new name, or the last ones under the old name.
  const done = [...versionsOf(cell.tree, to)].reverse()
  const [ofOld, ofNew] = [all, done].map((some) => some.map(({ number, cid, time }) => `${number} ${cid} ${time}`))
  const isPart =
    ofNew!.every((one, at) => one === ofOld![at]) ||
    (ofNew!.at(-1) === ofOld!.at(-1) && new Set(ofOld).isSubsetOf(new Set(ofNew)))
  if (
    to === name ||
    !isPart ||
    setNameMeant(cell.tree, to) !== undefined ||
    isOthers(cell.tree, to, claimantOf(caller))
  )
    throw new CodedError('E_NAME_CHANGED', `something is called ${to} already; nothing was changed`, {
      hint: 'choose another name',
    })
  const [{ keep }, source] = [keepText(nameIn(cell.tree, name)?.keep), nameIn(cell.tree, name)?.source?.path]
  for (const { number, time, isSet: _isSet, ...version } of all.filter(
    (one) => one.number > (done.at(-1)?.number ?? 0),
  ))
    await versions.add({ ...version, terms: version.terms, name: to, keep, source, past: { time, number } })
  await versions.remove(name, () => {
    if (isSetName(cell.tree, name) || (newestOf(cell.tree, name)?.number ?? 0) > all.at(-1)!.number)
      throw nameChanged(inCell(), name)
  })
  const entry = entryOf(parts, (await own.history(to, asker)) ?? own.refuse(to))
  return { ...entry, names: authorsOf(node, [entry]) }
}
