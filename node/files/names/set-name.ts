// `name set`, and every other way in which a set name gets its next version.
import { CID } from 'multiformats/cid'
import { pinOf, type Terms } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { isNameOrLabel, parsePath } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { includesCell, joinAudiences, MESH, type Audience } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker, Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand, mayAccess } from '../../base/http/rights.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { parseAudience, shares } from '../../mesh/shares/index.ts'
import { isLeaf } from '../content/index.ts'
import {
  agreedNames,
  asStored,
  byAdding,
  byName,
  claimAs,
  ClaimEdit,
  claimOf,
  editClaims,
  follows,
  isWhollyPublic,
  namesOn,
  newestOfSet,
  pinCidOf,
  pinHosting,
  pinRequestOf,
  publishesAll,
  publishingRisk,
  requireMayGive,
  requirePublishable,
  sharingRisk,
  timeOf,
  waitForCopy,
  without,
  type PinRequest,
  type VersionOutcome,
} from '../pins/index.ts'
import type { CellNames } from './cell-names.ts'
import { isForeignName } from './follow-service.ts'
import { mayRead } from './history.ts'
import { keepersOf } from './keepers.ts'
import { setValue, surplusCopies } from './migration/values.ts'
import { isModel, requireModelRights } from './model-names.ts'
import { isSetName, nameIn, newestOf, versionIn } from './model.ts'
import { descriptionFor, termsFor } from './pin-versions.ts'
import type { Resolver } from './resolver.ts'
import type { setName } from './routes.ts'
import { KIND } from './sharing.ts'
import { nameUpdate } from './version-commands.ts'
import { authorOf, demandToWrite, mayReadSome } from './writers.ts'

/** Content that a name waits for stays pinned this long if the node crashes meanwhile. */
const WAITING_MS = 86_400_000

export interface NameChange {
  cid: string
  by: string
  /** What the name stood for before. */
  was: string | null
  wasSet: boolean
  version?: VersionOutcome
  heldBack?: string
}

type Params = ParamsOf<typeof setName>

/** A change whose rights have been checked. */
interface Move {
  name: string
  cid: string
  by: string
  /** The value that others could prove when the change began. */
  was: string | null
  audience: Audience | undefined
  keepers: string[]
  /** It throws if the name has moved meanwhile. */
  vet(): void
}

/** @throws {CodedError} E_NAME_CHANGED, E_NAME_GUARDED, E_TIMEOUT, E_FORBIDDEN, E_INVALID_INPUT */
export async function moveName(
  names: CellNames,
  resolver: Resolver,
  params: Params,
  asker: Asker,
): Promise<NameChange> {
  const { node, cell, own, migration } = names
  const [{ name, cid: text }, { caller, signal }] = [params, asker]
  own.checkNew(name)
  const { keepers, audience: given } = parseReaders(node.membership, params)
  const path = isNameOrLabel(text) ? (await resolver.resolve({ text, ...asker })).path : text
  const [cid, by] = [pinCidOf(await node.content.resolve(path, asker)), authorOf(caller, node.membership.self.peerId)]
  await node.content.guardOf(asker)?.requireBelow(CID.parse(cid), { isWhole: params.added !== undefined }, signal)
  await cell.read()
  const isNumbered = !isModel(cell.tree, name) && (await migration.isPossible())
  if (isNumbered) await migration.convert(name, asker)
  if (params.keep !== undefined) await requireMayKeep(names, name, caller)
  const [was, seesAdded] = [newestOfSet(cell.tree, name) ?? null, mayRead(caller, 'added', name)]
  const meant = seesAdded ? ((await own.history(name, asker))?.versions().next().value?.cid ?? null) : was
  // Of two who change a name at once, one is refused.
  const vet = (): void => {
    const isExpected =
      params.was === undefined ||
      (params.was === 'none' ? was === null : pinCidOf(parsePath(params.was).root) === meant)
    if ((newestOfSet(cell.tree, name) ?? null) !== was || !isExpected) throw nameChanged(names, name, seesAdded)
  }
  vet()
  // An unconfirmed share counts too, because its readers get this version once it is confirmed.
  const before = shares.get(cell.tree, `${KIND}/${name}`)?.audience ?? []
  // A share that has outlived an earlier name of this text must not pass to the new one.
  const audience = given ?? (was === null && before.length > 0 ? [] : undefined)
  await checkFollowers(node, [[name, cid]], asker)
  await requireMayName(node, { name, cid, text }, asker)
  const isForeign = isNameOrLabel(text) && isForeignName(cell.tree, resolver.nameIn(text))
  if ((audience ?? before).length > 0) await requireShareable(node, { text, path, cid, isForeign }, asker)
  const heldBack = await checkPublic(node, name, cid, path, signal)
  const kept = [
    ...new Set([...keepersOf(cell.tree, name, was ?? undefined), ...(nameIn(cell.tree, name)?.keepers ?? [])]),
  ]
  const former = keepersOf(cell.tree, name, cid).filter((one) => !includesCell(keepers ?? audience ?? before, one))
  const move = {
    name,
    cid,
    by,
    was,
    audience,
    vet,
    keepers: (keepers ?? kept).filter((one) => includesCell(audience ?? before, one)),
  }
  const version = await (isNumbered ? addVersion : addValue)(names, move, params, asker)
  if (former.length > 0) await (await node.load(pinHosting)).place(cid, { add: [], end: former }, asker)
  const lostAccess = before.filter((one) => !includesCell(audience ?? before, one))
  const endedKeepers = kept.filter((one) => !move.keepers.includes(one))
  const told = { ...(lostAccess.length > 0 && { lostAccess }), ...(endedKeepers.length > 0 && { endedKeepers }) }
  return {
    cid,
    by,
    was: was ?? (meant === cid ? null : meant),
    wasSet: was !== null,
    version: { ...version, ...told },
    ...(heldBack && { heldBack }),
  }
}

async function requireMayKeep({ cell }: CellNames, name: string, caller: Caller): Promise<void> {
  if (nameIn(cell.tree, name) !== undefined) demandToWrite(caller, cell.tree, name)
  await cell.requireKnown(nameUpdate.type)
  if (isModel(cell.tree, name))
    throw new CodedError('E_INVALID_INPUT', `${name} is a model, which has its own rule for old versions`, {
      hint: `give --keep to ${kairos('model add')}`,
    })
}

async function addVersion(names: CellNames, move: Move, params: Params, asker: Asker): Promise<VersionOutcome> {
  const [{ name, cid, by, audience, keepers, vet }, { added = {}, keep, allowEmpty }] = [move, params]
  const [{ node, versions, upkeep }, { caller, signal }] = [names, asker]
  const request = pinRequestOf(params.pin ?? {}, 0)
  const terms = await untilHeld(names, { name, cid, claim: byAdding(name), params, mustClaim: false }, asker)
  const mayDescribe = params.pin !== undefined && mayAccess(caller, 'pin.write', ALL_RESOURCES)
  const description = descriptionFor(
    names,
    caller,
    cid,
    { allocations: [node.membership.self.peerId], ...request },
    mayDescribe,
  )
  const about = {
    ...(added.bytes === undefined && (await sizeOf(names, cid, asker))),
    ...added,
    keep,
    allowEmpty,
    hidesSource: !mayRead(caller, 'added', name),
  }
  const version = await versions.add({ ...about, name, cid, by, terms, description, vet, set: { audience, keepers } })
  // The leader finishes what cannot be done now.
  const dropped = await upkeep.settle(name, signal).catch(() => 0)
  return { ...version, ...(dropped > 0 && { dropped }) }
}

/** Writes a value without a number (`migration/values.ts`). The registry of models has pinned its version already. */
async function addValue(names: CellNames, move: Move, params: Params, asker: Asker): Promise<VersionOutcome> {
  const [{ node, cell }, { name, cid, by, was, audience, keepers, vet }] = [names, move]
  const claim = follows.get(cell.tree, name) === undefined ? byName(name) : byAdding(name)
  if (!isModel(cell.tree, name)) await untilHeld(names, { name, cid, claim, params, mustClaim: true }, asker)
  for (const [earlier, end] of surplusCopies(cell.tree, name))
    await (await node.load(pinHosting)).place(earlier, { add: [], end }, asker)
  await setValue({ cell, self: node.membership.self.peerId }, { name, cid, by, was }, audience).catch(
    (error: unknown) => {
      vet()
      throw error
    },
  )
  if (keepers.length > 0) await (await node.load(pinHosting)).want(cid, keepers)
  return { name, isNew: was !== cid }
}

/** A version gets the copies that its content has, or else those of the version before. */
function copiesBefore({ cell }: CellNames, name: string, cid: string): PinRequest {
  const { min, max } = pinOf(cell.tree, cid)?.asked ?? newestOf(cell.tree, name)?.terms ?? {}
  return { ...(min !== undefined && { min }), ...(max !== undefined && { max }) }
}

interface Wanted {
  name: string
  cid: string
  claim: string
  params: Params
  /** The command that moves the name pins nothing. */
  mustClaim: boolean
}

/**
 * A name does not move to content that nobody has. Content that is not held yet is pinned first.
 *
 * @returns the terms of the version
 */
async function untilHeld(
  names: CellNames,
  { name, cid, claim, params, mustClaim }: Wanted,
  { caller, signal }: Asker,
): Promise<Terms | undefined> {
  const [{ node, cell }, request] = [names, pinRequestOf(params.pin ?? {}, 0)]
  const terms = termsFor(cid, { ...copiesBefore(names, name, cid), ...request })
  if (terms === undefined) return undefined
  // This node has just stored all that its own `add` names.
  const isStored = params.added !== undefined && caller.peer === undefined
  const [root, proposer] = [CID.parse(cid), { cell, self: node.membership.self.peerId }]
  const held = isStored ? undefined : await node.content.local.get(root)
  const isHere =
    isStored ||
    (held?.state === 'pinned' && held.mode === 'recursive') ||
    (isLeaf(root) && (await node.content.has(root)))
  const isPinned = pinOf(cell.tree, cid)?.mode === 'recursive'
  const isNew =
    claimOf(asStored(new ClaimEdit(cell.tree), cid), claim) === undefined && (mustClaim || !(isHere || isPinned))
  if (isNew) {
    const expires = claim === byName(name) ? null : Math.round(node.clock.latest()) + WAITING_MS
    const holder = (await node.content.has(root)) && { allocations: [proposer.self] }
    await claimAs(proposer, claim, cid, {
      ...holder,
      ...(pinOf(cell.tree, cid) === undefined && request),
      ...terms,
      expires,
    })
  }
  const isWhole = ({ copies }: { copies: { status: string }[] }): boolean =>
    copies.some(({ status }) => status === 'pinned')
  const reason = isHere
    ? undefined
    : await waitForCopy(node.operations.pins, cid, signal, isWhole).catch((error: unknown) => error)
  if (reason === undefined) return terms
  if (isNew)
    await editClaims(proposer, (edit) => {
      const pin = asStored(edit, cid)
      if (pin !== undefined)
        edit.put(
          cid,
          without(pin, ({ by }) => by === claim),
        )
    })
  if (typeof reason !== 'string') throw reason as Error
  throw new CodedError(
    'E_TIMEOUT',
    `${name} was not changed, because no node of the cell has all of ${cid}: ${reason}`,
    {
      hint: `start the node that has this content, or add it again, and repeat the command`,
    },
  )
}

/** Takes the size from another version with this content, or else from the root block. */
async function sizeOf(
  { node, cell }: CellNames,
  cid: string,
  asker: Asker,
): Promise<{ bytes?: number | undefined; files?: number | undefined }> {
  const other = namesOn(cell.tree, cid).next().value
  const { bytes, files } = (other && versionIn(cell.tree, other.name, other.number)) ?? {}
  if (bytes !== undefined) return { bytes, files }
  const stat = (await node.content.has(CID.parse(cid)))
    ? await node.content.stat(cid, asker, { shallow: true }).catch(() => undefined)
    : undefined
  if (stat?.type !== 'directory') return stat ? { bytes: stat.size, files: 1 } : {}
  return stat.blocks === 1 ? { bytes: 0, files: 0 } : { bytes: stat.dagSize }
}

export function nameChanged({ node, cell }: CellNames, name: string, seesAdded = true): CodedError {
  const [cid, by, time] = (isSetName(cell.tree, name) ? agreedNames.get(cell.tree, name)![0] : undefined) ?? []
  const now = cid !== undefined ? { cid, by: by!, time: time! } : seesAdded ? newestOf(cell.tree, name) : undefined
  if (now === undefined)
    return new CodedError('E_NAME_CHANGED', `nothing is called ${name} now; nothing was changed`, {
      hint: 'to create it as a new name, use --was none',
    })
  const set = `set by ${node.membership.member(now.by)?.name ?? now.by} at ${timeOf(now.time)}`
  return new CodedError('E_NAME_CHANGED', `${name} is ${now.cid}, ${set}; nothing was changed`, {
    hint: `check the current value; to overwrite it, use --was ${now.cid}`,
  })
}

/** @throws {CodedError} E_INVALID_INPUT */
function parseReaders(membership: NodeContext['membership'], { share, with: hosts }: Params) {
  if (!hosts?.includes(MESH[0]!)) {
    const [keepers, readers] = [hosts && parseAudience(membership, hosts), share && parseAudience(membership, share)]
    return { keepers, audience: keepers ? joinAudiences(readers ?? [], keepers) : readers }
  }
  throw new CodedError('E_INVALID_INPUT', '--with takes the names of cells, so nothing was shared', {
    hint: 'name the cells that should keep a copy; to let all cells read the content, use --share mesh',
  })
}

/** @throws {CodedError} E_INVALID_INPUT */
async function requireShareable(
  node: NodeContext,
  { text, path, cid, isForeign }: { text: string; path: string; cid: string; isForeign: boolean },
  asker: Asker,
): Promise<void> {
  if (isForeign)
    throw new CodedError('E_INVALID_INPUT', `the shared name was not set: ${text} may lead to private content`, {
      hint: `check ${path}, and give that instead`,
    })
  await requireMayGive(node, cid, asker, { path: text })
  const risk = await sharingRisk(node, path, asker.signal)
  if (risk === undefined) return
  throw new CodedError('E_INVALID_INPUT', `the shared name was not set: ${risk}`, {
    hint: `check the content, and as the owner first run ${kairos(`pin add ${path} --share CELLS --confirm-share`)}`,
  })
}

/** @returns why the public pin that follows the name will keep its old version */
async function checkPublic(
  node: NodeContext,
  name: string,
  cid: string,
  path: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { tree } = node.cellState!
  if (!publishesAll(tree, `@${name}`) || isWhollyPublic(tree, cid)) return undefined
  if (parsePath(path).segments.length === 0) return publishingRisk(node, cid, signal)
  // The follower sees only the CID, and not the directory of a stranger that may have led to it.
  await requirePublishable(node, path, signal)
  return undefined
}

/**
 * Whoever reads a name gets its new content: the public, other cells, or the caller itself by a prefix of `content.read`.
 *
 * @throws {CodedError} E_FORBIDDEN
 */
export async function requireMayName(
  node: NodeContext,
  { name, cid, text: path }: { name: string; cid: string; text?: string },
  asker: Asker,
): Promise<void> {
  const { tree } = node.cellState!
  const isRevert = namesOn(tree, cid, 'set').some((one) => one.name === name)
  if (publishesAll(tree, `@${name}`)) await requireMayGive(node, cid, asker, { act: 'publishing', path })
  if (!isRevert && mayReadSome(asker.caller)) await requireMayGive(node, cid, asker, { act: 'naming', path })
  if (shares.get(tree, `${KIND}/${name}`) !== undefined) await requireMayGive(node, cid, asker, { path })
}

/**
 * A pin that follows a name gives up the old value, and publishes the new one if it is public. The caller has read the state.
 *
 * @throws {CodedError} E_FORBIDDEN
 */
export async function checkFollowers(
  node: NodeContext,
  changes: readonly (readonly [name: string, cid: string])[],
  asker: Asker,
): Promise<void> {
  const { caller } = asker
  if (caller.may === undefined) return
  const cell = node.cellState!
  await requireModelRights(node, changes, asker)
  // Whoever moves a shared name shares the new content.
  if (changes.some(([name]) => shares.get(cell.tree, `${KIND}/${name}`) !== undefined))
    demand(caller, 'share.write', ALL_RESOURCES)
  if (mayAccess(caller, 'pin.public', ALL_RESOURCES)) return
  for (const [name, cid] of changes)
    if (publishesAll(cell.tree, `@${name}`) && !isWhollyPublic(cell.tree, cid))
      throw new CodedError('E_FORBIDDEN', `a public pin follows ${name}, so this would make ${cid} public`, {
        hint: 'use a token that also allows pin.public, or make the content public first',
      })
}
