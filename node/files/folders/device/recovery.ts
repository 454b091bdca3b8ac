/** Gets files back: from the home cell's history, or from a host with nothing but the recovery key. */
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { parseDuration } from '../../../base/config/units.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { hosting } from '../../hosting/index.ts'
import {
  continuesAccess,
  newestFirst,
  openKeyring,
  parseIdentities,
  readVersion,
  signingKeyOf,
  type Version,
} from '../format/index.ts'
import { extract } from '../sync/extract.ts'
import type { VersionReader } from '../sync/ports.ts'
import { getFrom, readerOf } from './blocks.ts'
import type { Folders } from './folders.ts'
import { pathInFolder, usableDirectory } from './paths.ts'
import type { Extracted } from './routes.ts'

const CONNECTING_MS = 15_000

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
    hint: 'give --at 3d, --at 2025-06-01T12:00, or a version from "kairos folder history"',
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

async function extractVersion(
  reader: VersionReader,
  version: Version,
  { subpath, directory }: { subpath: string; directory: string },
  signal: AbortSignal,
): Promise<Omit<Extracted, 'name' | 'at'>> {
  const names = subpath.split('/').filter((name) => name !== '' && name !== '.')
  const written = await extract(reader, version.tree, names.join('/'), directory, signal)
  if (written !== undefined) return { id: version.id, version: version.cid, directory, ...written }
  throw new CodedError('E_FOLDER_UNKNOWN', 'that version has no such file or directory', {
    hint: 'give a path relative to the folder, or an earlier version with --at',
  })
}

export async function restore(
  folders: Folders,
  given: { name: string; subpath?: string | undefined; at?: string | undefined; to?: string | undefined },
  signal: AbortSignal,
): Promise<Extracted> {
  const { node, home } = folders.device
  const { name, id, vault } = await folders.find(given.name, signal)
  const directory = await usableDirectory(node.paths, given.to ?? folders.require(given.name).record.directory, {
    mustExist: given.to === undefined,
  })
  await vault.open(signal)
  const until = timeOf(given.at, node.clock.now())
  let chosen = given.at ?? vault.opened!.version.cid
  if (until !== undefined) {
    const [before] = await home.history(vault.address, signal, { until, limit: 1 })
    if (before === undefined)
      throw new CodedError('E_FOLDER_UNKNOWN', `no version from ${iso(until)} or earlier is kept`, {
        hint: `"kairos folder history ${name}" lists the versions`,
      })
    chosen = before.version
  }
  const version = await readVersion(vault.get(signal), chosen, id)
  const place = { subpath: await pathInFolder(folders.local(id)?.record.directory, given.subpath ?? ''), directory }
  return { name, at: iso(version.at), ...(await extractVersion(vault, version, place, signal)) }
}

/** A new machine may not have reached the host yet, so the question is repeated while some cell is silent. */
async function findHeads(node: NodeContext, publicKey: Uint8Array, signal: AbortSignal) {
  const service = await node.load(hosting)
  const deadlineMs = performance.now() + CONNECTING_MS
  for (;;) {
    const found = await service.find(publicKey, signal)
    if (found.heads.length > 0 || found.silent.length === 0 || performance.now() > deadlineMs) return found
    await sleep(1000, signal)
  }
}

/** Asks all cells for their heads and verifies each. */
async function verifiedHeads(node: NodeContext, publicKey: Uint8Array, signal: AbortSignal) {
  const { heads, silent } = await findHeads(node, publicKey, signal)
  const warnings = new Set(silent.map((cell) => `The cell ${cell} did not answer. It may hold a newer version.`))
  const verify = async (head: (typeof heads)[number]) => {
    try {
      const verified = await readVersion(getFrom(node, [head.peerId], signal), head.version)
      if (Buffer.compare(verified.access.recoveryKey, publicKey) === 0) return [{ ...head, verified }]
      warnings.add(`The host ${head.host} offered a version of another folder.`)
    } catch (error) {
      warnings.add(`The host ${head.host} offered a version that cannot be used: ${messageOf(error)}.`)
    }
    return []
  }
  const valid = (await Promise.all(heads.map(verify))).flat()
  signal.throwIfAborted()
  valid.sort((a, b) => newestFirst(a.verified, b.verified))
  for (const [host, [best]] of Map.groupBy(valid, (head) => head.host))
    if (best!.version !== valid[0]!.version) warnings.add(`The host ${host} holds only an older version.`)
  return { valid, warnings: [...warnings] }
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

/** Recovery only reads, so it works in a new cell and while the chain is halted. */
export async function recover(
  node: NodeContext,
  given: { directory: string; key: string; at?: string | undefined },
  signal: AbortSignal,
): Promise<Extracted & { host: string; warnings: string[] }> {
  const recovery = parseIdentities(given.key)[0]!
  const directory = await usableDirectory(node.paths, given.directory)
  const { valid, warnings } = await verifiedHeads(node, (await signingKeyOf(recovery)).publicKey.raw, signal)
  if (valid.length === 0)
    throw new CodedError('E_FOLDER_KEY', 'no host that answered keeps a folder for this key', {
      hint: ['check that this is the right key, and that "kairos peers" lists a node of the host.', ...warnings].join(
        ' ',
      ),
    })
  const allowed = allowedBy(valid, given.at, node.clock.now())
  refuseFork(allowed)
  const { verified, host, at } = allowed[0]!
  const peers = [...new Set(valid.map(({ peerId }) => peerId))]
  const keyring = await openKeyring(getFrom(node, peers, signal), verified.access, recovery)
  const reader = readerOf(
    (each) => getFrom(node, peers, each),
    () => keyring,
  )
  const written = await extractVersion(reader, verified, { subpath: '', directory }, signal)
  return { name: keyring.name, at: iso(at), host, warnings, ...written }
}
