/** Gets files back: from the home cell's history, or from a host with nothing but the recovery key. */
import { elsewhere, kairos, quoted, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { counted } from '../../../../base/cli/text.ts'
import { parseDuration } from '../../../../base/config/units.ts'
import type { PreviewedFile } from '../../../../base/http/preview.ts'
import type { Identity } from '../../../../base/age/age-keys.ts'
import {
  continuesAccess,
  countListsBefore,
  findKeys,
  newestFirst,
  openWithKey,
  peerIdOfKey,
  readVersion,
  roleOf,
  type Get,
  type Keyring,
  type Version,
} from '../format/index.ts'
import { extract, storedAt } from '../sync/extract.ts'
import type { VersionReader } from '../sync/ports.ts'
import { holdsOf } from '../sync/selection.ts'
import { readerOf } from './blocks.ts'
import type { Folders } from './folders.ts'
import { hostBlocks, searchHosts, type Offer, type Search, type Verified } from './host-search.ts'
import { missingFrom } from './missing.ts'
import { pathInFolder, usableDirectory } from './paths.ts'
import type { Extracted, Recovered } from './routes.ts'
import type { Device } from './vault.ts'
import { orFromStore, type StoredFolder } from './without-quorum.ts'

interface Dated {
  version: string
  /** When the holder received the version, by the holder's clock. */
  at: number
}

const iso = (ms: number): string => new Date(ms).toISOString()

/** Returns the latest time that `--at` allows, or undefined if it names a version or is absent. */
export function timeOf(at: string | undefined, nowMs: number): number | undefined {
  if (at === undefined || at.startsWith('baf')) return undefined
  const ageSeconds = parseDuration(at)
  const dateMs = /^\d{4}-\d\d-\d\d/.test(at) ? Date.parse(at) : Number.NaN
  const latestMs = ageSeconds === undefined ? dateMs : nowMs - ageSeconds * 1000
  if (!Number.isNaN(latestMs)) return Math.max(0, Math.floor(latestMs))
  throw new CodedError('E_INVALID_INPUT', `"${at}" is not an age, a date or a version`, {
    hint: `give --at 3d, --at 2025-06-01T12:00, or a version from ${kairos('folder history', '"')}`,
  })
}

/** Returns the versions that `--at` allows, in their order. */
function allowedBy<T extends Dated>(versions: T[], at: string | undefined, nowMs: number): T[] {
  if (at === undefined) return versions
  const latestMs = timeOf(at, nowMs) ?? -1
  const allowed = versions.filter((one) => one.version === at || one.at <= latestMs)
  if (allowed.length > 0) return allowed
  const oldestMs = versions.reduce((oldest, one) => Math.min(oldest, one.at), nowMs)
  throw new CodedError('E_FOLDER_UNKNOWN', `no version that is kept matches --at ${at}`, {
    hint: `the oldest version is from ${iso(oldestMs)}`,
  })
}

interface Place {
  subpath: string
  directory: string
  beside?: boolean | undefined
  /** The paths that the directory holds. They limit only a subpath that lies above one of them. */
  only?: string[] | undefined
}

async function extractVersion(
  reader: VersionReader,
  version: Version,
  { subpath, directory, beside = false, only = [] }: Place,
  signal: AbortSignal,
): Promise<Omit<Extracted, 'name' | 'at'>> {
  const names = subpath.split('/').filter((name) => name !== '' && name !== '.')
  const path = names.join('/')
  const isLimited = only.some((one) => path === '' || one.startsWith(`${path}/`))
  const holds = holdsOf(isLimited ? only : [])
  const written = await extract(reader, version.tree, path, directory, signal, { beside, holds })
  if (written !== undefined)
    return { id: version.id, version: version.cid, directory, ...written, ...(isLimited && { only }) }
  throw new CodedError('E_FOLDER_UNKNOWN', 'that version has no such file or directory', {
    hint: 'give a path relative to the folder, or an earlier version with --at',
  })
}

interface Restoring {
  name: string
  subpath?: string | undefined
  at?: string | undefined
  to?: string | undefined
  beside?: boolean | undefined
}

export function restore(folders: Folders, given: Restoring, signal: AbortSignal): Promise<Extracted> {
  return withStored(folders, given.name, signal, (folder) => restoreFrom(folder, folders, given, signal))
}

/** Opens one file of a version for reading. */
export function openStoredFile(
  folders: Folders,
  { name, path, at }: { name: string; path: string; at: string },
  signal: AbortSignal,
): Promise<PreviewedFile> {
  return withStored(folders, name, signal, async (folder) => {
    const { reader } = folder
    const file = await storedAt(reader, (await versionAt(folder, folders, at)).tree, path.split('/'), signal)
    if (file?.kind !== 'file') throw new CodedError('E_FOLDER_UNKNOWN', `that version has no file "${path}"`)
    const read = async function* (offset: number, length: number): AsyncIterable<Uint8Array> {
      let position = 0
      for await (const chunk of reader.read(file, signal)) {
        const part = chunk.subarray(Math.max(0, offset - position), offset + length - position)
        position += chunk.length
        // The reader may use its buffer again.
        if (part.length > 0) yield new Uint8Array(part)
        if (position >= offset + length) return
      }
    }
    return { size: file.size, version: file.hash, read }
  })
}

function withStored<T extends object>(
  folders: Folders,
  given: string,
  signal: AbortSignal,
  use: (folder: StoredFolder) => Promise<T>,
): Promise<T> {
  async function fromHome(): Promise<T> {
    const { name, id, vault } = await folders.find(given, signal)
    const { version: head } = await vault.open(signal)
    const history = (until = Number.MAX_SAFE_INTEGER) =>
      folders.device.home.history(vault.address, signal, { until, limit: 1 })
    return use({
      name,
      id,
      head,
      get: vault.get(signal),
      reader: vault,
      history,
      isGuest: vault.isGuest,
    })
  }
  return orFromStore(folders, given, fromHome, use)
}

async function versionAt(
  { name, id, head, get, history, isGuest }: StoredFolder,
  { device: { node } }: Folders,
  at: string | undefined,
): Promise<Version> {
  const until = timeOf(at, node.clock.now())
  let chosen = at ?? head.cid
  if (until !== undefined) {
    const [before] = await history(until)
    if (before === undefined)
      throw new CodedError('E_FOLDER_UNKNOWN', `no version from ${iso(until)} or earlier is kept`, {
        hint: `${kairos(`folder history ${name}`, '"')} lists the versions`,
      })
    chosen = before.version
  }
  const earlier = (cause?: unknown): CodedError =>
    new CodedError(
      'E_FOLDER_DENIED',
      `this node is a guest of ${name}, and sees only the versions since its invitation`,
      {
        hint: `${kairos(`folder history ${name}`, '"')} lists them; an owner of the folder can restore earlier ones`,
        cause,
      },
    )
  const version = await readVersion(get, chosen, id).catch((error: unknown) => {
    throw isGuest && chosen === at && codeOf(error) === 'E_CONTENT_NOT_FOUND' ? earlier(error) : error
  })
  if (isGuest && version.access.lists.length <= countListsBefore(head.access, node.membership.self.peerId))
    throw earlier()
  return version
}

async function restoreFrom(
  folder: StoredFolder,
  folders: Folders,
  given: Restoring,
  signal: AbortSignal,
): Promise<Extracted> {
  const { name, id, reader } = folder
  const { node } = folders.device
  const directory = await usableDirectory(node.paths, given.to ?? folders.require(given.name).record.directory, {
    mustExist: given.to === undefined,
  })
  const version = await versionAt(folder, folders, given.at)
  const record = folders.local(id)?.record
  const only = directory === record?.directory ? record.only : undefined
  const place = { subpath: await pathInFolder(record?.directory, given.subpath ?? ''), directory, only }
  return {
    name,
    at: iso(version.at),
    ...(await extractVersion(reader, version, { ...place, beside: given.beside }, signal)),
  }
}

/** An owner that was removed can still sign a longer chain of lists, so only a person can choose between two chains. */
export function refuseFork(ranked: readonly (Dated & { host: string; verified: Version })[]): void {
  const [best] = ranked
  const other = ranked.find(({ verified }) => !continuesAccess(verified, best!.verified))
  if (other === undefined) return
  const choices = [best!, other].map(
    ({ version, host, at, verified }) => `${version} (at ${host}, from ${iso(at)}, written by ${verified.writer})`,
  )
  throw new CodedError('E_FOLDER_INVALID', 'the hosts hold versions with conflicting access lists', {
    hint: `a removed owner may have made one of them; choose with --at VERSION between ${choices.join(' and ')}`,
  })
}

/** Returns the versions that may be written, newest first. */
function candidatesOf({ valid, key }: Search & { key: Identity }, at: string | undefined, nowMs: number): Verified[] {
  const whole = valid.filter(({ state }) => state !== 'lacking')
  // Only a head is dated by the host's clock, which a thief at the tenant cannot set back.
  const heads = timeOf(at, nowMs) === undefined ? [] : whole.filter(({ state }) => state === 'head')
  const allowed = allowedBy(heads.length > 0 ? heads : whole, at, nowMs)
  refuseFork(allowed)
  const [{ access }, peerId] = [allowed[0]!.verified, peerIdOfKey(key)]
  if (roleOf(access, peerId) !== undefined || !access.issued.some((one) => one.peerId === peerId)) return allowed
  const last = whole.find(({ verified }) => roleOf(verified.access, peerId) !== undefined)
  throw new CodedError('E_FOLDER_KEY', 'this recovery key has been revoked', {
    hint: `use another key of the folder${last === undefined ? '' : `, or get earlier files with --at ${last.version}`}`,
  })
}

/** A keyring has all earlier identities, so a further key also opens the versions from before it was issued. */
async function keyringFor(chosen: Version, { valid, key }: Search & { key: Identity }, get: Get): Promise<Keyring> {
  const later = valid.filter(({ verified }) => continuesAccess(chosen, verified))
  const lists = new Map(later.map(({ verified: { access } }) => [access.cid, access]))
  const opened = await Promise.allSettled(lists.values().map((access) => openWithKey(get, access, key)))
  const keyrings = opened.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
  if (keyrings.length === 0) return openWithKey(get, chosen.access, key)
  const identities = new Map(keyrings.flatMap((one) => one.identities).map((one) => [one.recipient.join(), one]))
  return { name: keyrings.at(-1)!.name, identities: [...identities.values()] }
}

/** Says what is known of the changes after the version that was written. */
async function gapAfter(chosen: Verified, { valid, lacking }: Search, reader: VersionReader, signal: AbortSignal) {
  const { host, cell, verified } = chosen
  const [newest] = valid
  if (newest!.version !== chosen.version) {
    const trees = { recovered: verified.tree, newer: newest!.verified.tree }
    const missing = await missingFrom(reader, trees, signal).catch(() => undefined)
    const what =
      missing === undefined ? 'Its changes are missing' : `Missing from it: ${counted(missing.length, 'file')}`
    const gap = `The host ${newest!.host} does not have all of the version from ${iso(newest!.at)}. ${what}.`
    return { missing: missing ?? [], gaps: missing?.length === 0 ? [] : [gap] }
  }
  const later = lacking.find((one) => one.cell === cell && one.sequence > verified.sequence)
  if (later !== undefined) {
    const versions = counted(later.sequence - verified.sequence, 'later version')
    return { missing: [], gaps: [`The host ${later.host} lacks ${versions}, whose changes are missing.`] }
  }
  const isConfirmed = valid.some(({ version, state }) => version === chosen.version && state === 'head')
  const gap = `The host ${host} had not finished its copy. Files that were stored after ${iso(chosen.at)} are missing.`
  return { missing: [], gaps: isConfirmed ? [] : [gap] }
}

/**
 * A restored home cell counts its versions again from an earlier one, so a later version can rank below the chosen one. A
 * writer's clock alone does not show that, so a host must also have received or refused it later.
 */
function gapAfterRestore(chosen: Verified, { valid, lacking }: Search): string[] {
  const isLater = ({ state, at, verified }: Verified): boolean =>
    verified.at > chosen.verified.at &&
    newestFirst(verified, chosen.verified) > 0 &&
    (state === 'lacking' || (state === 'head' && at > chosen.at))
  const later = valid.filter(isLater).sort((a, b) => b.verified.at - a.verified.at)
  const whole = later.find(({ state }) => state === 'head')
  const isUnread = ({ state, host, version, sequence }: Offer): boolean =>
    state === 'lacking' &&
    host === chosen.host &&
    sequence <= chosen.sequence &&
    !valid.some((one) => one.version === version)
  const refused = later[0] ?? lacking.find(isUnread)
  if (refused === undefined) return []
  const restored = `The cell ${refused.cell} was restored to an earlier state, and its later changes are missing here.`
  if (whole !== undefined) return [`${restored} Get them into another directory with --at ${whole.version}.`]
  return [
    suggest`${restored} The host ${refused.host} has refused them; ${quoted(elsewhere('folder status'), '"')} on a device says what helps.`
      .text,
  ]
}

function hostWarnings({ valid, unsearched, warnings }: Search, chosen: Verified): string[] {
  const whole = valid.filter(({ state }) => state !== 'lacking')
  const behind = [...Map.groupBy(whole, ({ host }) => host)].filter(([, [best]]) => best!.version !== whole[0]!.version)
  const unsure = `The host ${chosen.host} did not say whether later files are missing.`
  return [
    ...warnings,
    ...behind.map(([host]) => `The host ${host} holds only an older version.`),
    ...(unsearched.includes(chosen.host) ? [unsure] : []),
  ]
}

/** Recovery only reads, so it works in a new cell and while the chain is halted. */
export async function recover(
  device: Device,
  given: { directory: string; key: string; at?: string | undefined },
  signal: AbortSignal,
): Promise<Recovered> {
  const { node } = device
  const saved = findKeys(given.key)
  const directory = await usableDirectory(node.paths, given.directory)
  const found = await searchHosts(device, saved, signal)
  if (saved.length > 1)
    found.warnings.push(`The file holds ${saved.length} keys. Only the first folder that was found is recovered.`)
  const get = hostBlocks(node, [...new Set(found.valid.map(({ host }) => host))], signal)
  const write = async (chosen: Verified): Promise<Recovered> => {
    const keyring = await keyringFor(chosen.verified, found, get)
    const reader = (onLost?: (files: number) => void): VersionReader =>
      readerOf(
        () => get,
        () => keyring,
        onLost,
      )
    let unlisted = 0
    const lenient = reader((files) => (unlisted += files))
    const written = await extractVersion(lenient, chosen.verified, { subpath: '', directory }, signal)
    const { missing = [], gaps = [] } = given.at === undefined ? await gapAfter(chosen, found, reader(), signal) : {}
    if (given.at === undefined) gaps.push(...gapAfterRestore(chosen, found))
    if (unlisted > 0) gaps.push(`A listing is missing at the hosts, and with it ${counted(unlisted, 'file')}.`)
    const warnings = [...hostWarnings(found, chosen), ...gaps]
    const isComplete = gaps.length + written.skipped.length === 0
    return { name: keyring.name, at: iso(chosen.at), host: chosen.host, warnings, isComplete, missing, ...written }
  }
  // A version whose keyring or top listing is lost has written nothing, so an earlier one can take its place.
  for (const chosen of candidatesOf(found, given.at, node.clock.now()))
    try {
      return await write(chosen)
    } catch (error) {
      if (codeOf(error) !== 'E_CONTENT_NOT_FOUND') throw error
      found.warnings.push(`The keys or the top listing of the version from ${iso(chosen.at)} are missing.`)
    }
  throw new CodedError('E_CONTENT_NOT_FOUND', 'the hosts have no version of the folder that can be read', {
    hint: ['try again when all nodes of the hosts are running.', ...found.warnings].join(' '),
  })
}
