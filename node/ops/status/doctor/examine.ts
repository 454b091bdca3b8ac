import { existsSync } from 'node:fs'
import { readdir, statfs } from 'node:fs/promises'
import { adviceOf, kairos } from '../../../../protocols/shared/advice.ts'
import { measureDisk, noInodes, type DiskUse } from '../../../base/system/disk-space.ts'
import { runDoctor } from '../routes.ts'
import { createServer } from 'node:net'
import { CodedError, codeOf, isCase, messageOf } from '../../../../protocols/shared/errors.ts'
import { checkConfig, raiseSourceValues } from '../../../sensing/coherence/index.ts'
import type { LoadedConfig } from '../../../base/config/load.ts'
import { loadConfig } from '../../../base/config/node-config.ts'
import { applyConfiguredPaths, resolvePaths, type Paths } from '../../../base/config/paths.ts'
import type { Config } from '../../../base/config/schema.ts'
import { checkConfiguredAddresses, requireMembership } from '../../../mesh/membership/index.ts'
import { requireDrivesOf } from '../../../base/host/drives.ts'
import { asUnknown, bad, LEAST_FREE_BYTES, type Finding } from '../../../base/host/findings.ts'
import { ensureDirectory, readSecretFile } from '../../../base/storage/files.ts'
import { NO_NODE_REMEDY } from '../../../base/storage/key-file.ts'
import { isMissing } from '../../../base/storage/storage-error.ts'
import { peerIdOfKey, sealOf } from '../../../base/sealing/node-key.ts'
import { lockHolder } from '../../../base/storage/lock.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { findServiceFault, placeOf } from '../../../base/cli/service-place.ts'
import { readAccess } from '../../../base/system/access-lists.ts'
import { IS_WINDOWS } from '../../../base/system/system.ts'

const UNKNOWN_ACCESS = 'on Windows, this check cannot tell who else can read it'

/** What can be seen from outside, then what the node says of itself when it runs. Never throws for what it finds. */
export async function examine(io: Io, onIncidents: (incidents: Finding[]) => void): Promise<Finding[]> {
  if (io.peer !== undefined) {
    const { findings, incidents = [] } = await createClient(io).ask(runDoctor)
    onIncidents(incidents)
    return findings
  }
  const paths = resolvePaths({ path: io.flags.path, env: io.env })
  // Every other check would fail for the same reason, and advise a new node.
  if (io.flags.api === undefined && (await readdir(paths.root).then(({ length }) => length === 0, isMissing)))
    return [badNews('directory', noNode(paths.root))]
  const config = await loadConfig({ path: paths.config, env: io.env }).then(
    (loaded) => loaded.config,
    () => undefined,
  )
  const local = checkFiles(config === undefined ? paths : applyConfiguredPaths(paths, config), io.env)
  if (io.flags.api === undefined && existsSync(placeOf(io).manager.file)) local.push(checkService(io))
  const running = await lockHolder(paths.lock).catch(() => undefined)
  if (running === undefined && io.flags.api === undefined) {
    const { checkStores } = await import('./stores.ts')
    // Without its drive the stores cannot be judged, and the node should not be started.
    if (await checkDrives(paths, config).catch(Boolean)) return Promise.all(local)
    if (config !== undefined) local.push(checked('API port', () => checkPort(config)))
    return [
      ...(await Promise.all(local)),
      ...(config === undefined ? [] : [checkConfiguredAddresses(config.network)]),
      ...(config === undefined ? [] : await checkStores(applyConfiguredPaths(paths, config))),
      { check: 'node', ok: true, isUnknown: true, message: `not running; start it with ${kairos('run', '')}` },
    ]
  }
  return [...(await Promise.all(local)), ...(await askNode(io, paths, running, onIncidents))]
}

/** The checks that `examine` makes from outside, for a running node that is asked by another. */
export function examineOwnFiles(paths: Paths): Promise<Finding[]> {
  // A node inside another program may have no API.
  return Promise.all([...checkFiles(paths, process.env), ...(existsSync(paths.api) ? [checkToken(paths, true)] : [])])
}

function checkFiles(paths: Paths, env: NodeJS.ProcessEnv): Promise<Finding>[] {
  const loaded = loadConfig({ path: paths.config, env })
  return [
    checked('configuration', async () => checkConfiguration(paths, await loaded)),
    checked('directory', () => checkDirectory(paths)),
    checked('key', () => checkKey(paths)),
    checked('mesh', async () => `member of ${(await requireMembership(paths)).genesis.name}`),
    checked('disk', async () => {
      await checkDrives(
        paths,
        await loaded.then(
          ({ config }) => config,
          () => undefined,
        ),
      )
      return checkDisk(paths)
    }),
  ]
}

function checkService(io: Io): Promise<Finding> {
  return checked('service', async () => {
    const fault = await findServiceFault(placeOf(io))
    if (fault !== undefined) throw new CodedError('E_SERVICE', fault.message, { hint: fault.remedy })
    return 'it is installed, and its program starts'
  })
}

/** An invalid configuration has a finding of its own. */
async function checkDrives(paths: Paths, config: Config | undefined): Promise<void> {
  try {
    if (config !== undefined) await requireDrivesOf(paths, config)
  } catch (error) {
    if (isCase(error, 'missing-store') || codeOf(error) === 'E_STORAGE_UNWRITABLE') throw error
  }
}

function checkToken(paths: Paths, isRead: boolean): Promise<Finding> {
  return checked('token', async () => {
    if (isRead) await readSecretFile(paths.apiToken)
    return (await checkAccess(paths.root, [paths.apiToken])) ? 'readable only for this user' : UNKNOWN_ACCESS
  })
}

/** @param look - gives the good news, or throws the bad with its remedy as the hint */
async function checked(check: string, look: () => Promise<string>): Promise<Finding> {
  try {
    return { check, ok: true, message: await look() }
  } catch (error) {
    return badNews(check, error)
  }
}

function badNews(check: string, error: unknown): Finding {
  const fallback = 'check what the message names, and look up its code in the list of errors'
  return bad(
    check,
    `${codeOf(error)}: ${messageOf(error)}`,
    adviceOf(error instanceof CodedError ? error : {}, fallback),
  )
}

function checkConfiguration(paths: Paths, loaded: LoadedConfig): string {
  const { config, raised } = raiseSourceValues(loaded)
  checkConfig(config)
  return [`${paths.config} is valid`, ...raised].join('; ')
}

async function checkKey({ key }: Paths): Promise<string> {
  const seal = await sealOf(key)
  return seal === undefined ? peerIdOfKey(key) : (await import('../../../base/sealing/doctor.ts')).checkSeal(seal)
}

function noNode(root: string): CodedError {
  return new CodedError('E_KEY_MISSING', `there is no node in ${root}`, { hint: NO_NODE_REMEDY })
}

async function checkDirectory({ root, key }: Paths): Promise<string> {
  // Reading the key would not tell whether new files can be made.
  await statfs(root).catch(() => {
    throw noNode(root)
  })
  await ensureDirectory(root)
  const isPrivate = await checkAccess(root, [root, ...(existsSync(key) ? [key] : [])])
  return `${root} is writable, ${isPrivate ? 'and only for this user' : `but ${UNKNOWN_ACCESS}`}`
}

/** Modes are checked when a file is opened, but Windows has none. @returns false if the access lists cannot be read */
async function checkAccess(root: string, paths: string[]): Promise<boolean> {
  for (const path of IS_WINDOWS ? paths : []) {
    const access = await readAccess(path)
    if (access === undefined) return false
    if (access.strangers.length > 0)
      throw new CodedError('E_MODE_TOO_WIDE', `other accounts have access to ${path}: ${access.strangers.join(', ')}`, {
        hint: `keep the node on an NTFS disk, and run ${access.remedy(root)}`,
      })
  }
  return true
}

async function checkDisk(paths: Paths): Promise<string> {
  for (const place of [paths.data, paths.blocks, paths.root]) {
    const { free = Infinity, lacksInodes } = await measureDisk(place).catch((): Partial<DiskUse> => ({}))
    if (lacksInodes) throw noInodes(place)
    if (free < LEAST_FREE_BYTES)
      throw new CodedError('E_DISK_FULL', `less than 1 GiB is free at ${place}`, {
        hint: 'free some space, or move storage.path to another disk',
      })
  }
  return 'at least 1 GiB is free'
}

async function checkPort({ api }: Config): Promise<string> {
  if (api.port === 0) return 'a free port is chosen at start'
  const probe = createServer()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  probe.once('error', reject).listen({ host: api.host, port: api.port, exclusive: true }, resolve)
  try {
    await promise
  } catch (cause) {
    throw new CodedError('E_PORT_TAKEN', `cannot listen on ${api.host}:${api.port} (${codeOf(cause)})`, {
      hint: `choose another port with ${kairos('config set api.port PORT')} (0 picks a free one)`,
      cause,
    })
  } finally {
    probe.close()
  }
  return `${api.host}:${api.port} is free`
}

async function askNode(
  io: Io,
  paths: Paths,
  pid: number | undefined,
  onIncidents: (incidents: Finding[]) => void,
): Promise<Finding[]> {
  const token = await checkToken(paths, io.flags.token === undefined)
  try {
    const { findings, incidents = [] } = await createClient(io).ask(runDoctor)
    onIncidents(incidents)
    return [
      token,
      { check: 'node', ok: true, message: `running${pid === undefined ? '' : `, pid ${pid}`}` },
      ...findings,
    ]
  } catch (error) {
    if (io.signal.aborted) throw error
    // The node has answered, so the fault is not its own.
    if (token.ok && ['E_UNAUTHORIZED', 'E_FORBIDDEN'].includes(codeOf(error)))
      return [asUnknown(badNews('token', error))]
    return [token, badNews('node', error)]
  }
}
