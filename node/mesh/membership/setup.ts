import { access } from 'node:fs/promises'
import { hostname } from 'node:os'
import { dirname, join } from 'node:path'
import { RESTORE_KEY, suggest } from '../../../protocols/shared/advice.ts'
import { measureDisk } from '../../base/system/disk-space.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { loadConfig } from '../../base/config/node-config.ts'
import { applyConfiguredPaths } from '../../base/config/paths.ts'
import type { Config } from '../../base/config/schema.ts'
import { isMeshOfOne, readMembership, type MembershipFiles } from './files.ts'
import type { Admitted } from './join-attempt.ts'
import { hasRedemptions } from './ticket-ledger.ts'
import { peerIdOfKey } from '../../base/sealing/node-key.ts'
import { createNodeKey } from '../../base/storage/key-file.ts'
import type { Workplace } from '../../base/cli/workplace.ts'

/** New values by dotted key. A key whose value is undefined stays unchanged. */
type Changes = Record<string, string | undefined>

/** Creates the node's key if there is none. @returns its peer id, which is the multihash of its public key */
export async function ensureKey({ paths }: Workplace): Promise<string> {
  // The key of a node that has run may only lie elsewhere, and a new one would shut the node out of its stores.
  const hasRun = (await exists(paths.genesis)) && (await exists(join(paths.root, 'mesh')))
  if (await exists(paths.key)) return peerIdOfKey(paths.key)
  if (hasRun)
    throw new CodedError('E_KEY_MISSING', `the node in ${paths.root} has lost its key, and a new key is a new node`, {
      hint: suggest`put ${paths.key} back, or run ${RESTORE_KEY}. For a new node, use an empty directory, or move the directories cell and mesh away`,
    })
  await createNodeKey(paths.key)
  return peerIdOfKey(paths.key)
}

/**
 * Plans the configuration. Nothing is written yet, so that a refused flag leaves nothing behind.
 *
 * @returns the changes, which name an unnamed node after its machine, and size a new node's store by its disk
 * @throws {CodedError} E_CONFIG_INVALID
 */
export async function planConfig(
  { paths, env }: Workplace,
  wanted: Changes,
): Promise<{ config: Config; changes: Changes }> {
  const { sources, config: before } = await loadConfig({ path: paths.config, env })
  const name = wanted['name'] ?? (sources['name'] === 'default' ? defaultName() : undefined)
  const isUnsized = sources['content.quota_bytes'] === 'default' && !(await exists(paths.genesis))
  const quota = isUnsized ? await quotaFor(applyConfiguredPaths(paths, before).blocks) : undefined
  const changes = { 'content.quota_bytes': quota, ...wanted, name }
  const { config } = await loadConfig({ path: paths.config, env, flags: changes })
  return { config, changes }
}

/**
 * Plans the settings that a node shares with the mesh that it has joined. It cannot connect with another transport. It
 * keeps a rhythm or a threshold that its user has chosen, because sites may differ in those.
 */
export async function meshSettings(
  { paths, env }: Workplace,
  { hints, transport }: Pick<Admitted, 'hints' | 'transport'>,
): Promise<{ changes: Changes; notes: string[] }> {
  const { sources, config } = await loadConfig({ path: paths.config, env })
  const settings = [
    ['security.transport', config.security.transport, transport],
    ['kairos.omega', config.kairos.omega, hints?.omega],
    ['kairos.coherence_threshold', config.kairos.coherence_threshold, hints?.threshold],
  ] as const
  const [changes, notes]: [Changes, string[]] = [{}, []]
  for (const [key, own, ofMesh] of settings) {
    if (ofMesh === undefined || own === ofMesh) continue
    const isNeeded = key === 'security.transport'
    if (isNeeded || sources[key] === 'default') changes[key] = String(ofMesh)
    if (isNeeded && sources[key] === 'variable')
      notes.push(`The mesh uses ${ofMesh}. Unset KAIROS_SECURITY_TRANSPORT, or this node will reach nobody.`)
    else if (key in changes) notes.push(`${key} is now ${ofMesh}, as on the inviting node.`)
    else notes.push(`${key} stays ${own}, but the inviting node has ${ofMesh}.`)
  }
  return { changes, notes }
}

/** @returns whether the configuration file or the environment sets this key */
export async function isConfigured({ paths, env }: Workplace, key: string): Promise<boolean> {
  return (await loadConfig({ path: paths.config, env })).sources[key] !== 'default'
}

/**
 * @throws {CodedError} E_ALREADY_MEMBER when the node would leave a mesh that has other members for a different mesh
 */
export async function requireFree(place: Workplace, isSame: (files: MembershipFiles) => boolean): Promise<void> {
  const files = await readMembership(place.paths)
  if (files === undefined || isSame(files)) return
  if (!isMeshOfOne(files)) throw alreadyMember(files)
  if (await hasJoiners(place)) throw alreadyMember(files, ', which others have joined with its tickets')
}

/** @throws {CodedError} E_ALREADY_MEMBER when the node belongs to any mesh */
export async function requireNone({ paths }: Workplace): Promise<void> {
  const files = await readMembership(paths)
  if (files !== undefined) throw alreadyMember(files)
}

function alreadyMember({ genesis }: MembershipFiles, more = ''): CodedError {
  return new CodedError('E_ALREADY_MEMBER', `this node belongs to the mesh ${genesis.name}${more}`, {
    hint: 'use another directory with --path: one node belongs to one mesh',
  })
}

async function hasJoiners({ paths, env }: Workplace): Promise<boolean> {
  const { data } = applyConfiguredPaths(paths, (await loadConfig({ path: paths.config, env })).config)
  await (await import('../../base/host/drives.ts')).requireDrives(paths, env)
  if (!(await exists(data))) return false
  const { openDatabase } = await import('../../base/storage/database.ts')
  const database = await openDatabase(data, { onFatal: () => undefined, migrations: 'node', configKey: 'storage.path' })
  try {
    return await hasRedemptions(database.sublevel('admission'))
  } finally {
    await database.close()
  }
}

/** Returns half of the disk, because a node that syncs a folder has its files beside their encrypted blocks. */
async function quotaFor(directory: string): Promise<string | undefined> {
  const disk = await measureDisk(directory).catch(() => undefined)
  if (disk === undefined) return dirname(directory) === directory ? undefined : quotaFor(dirname(directory))
  const gibibytes = Math.floor(disk.total / 2 / 2 ** 30)
  // A small disk keeps the default, with which it can be filled. Some file systems report a size without a limit.
  return gibibytes > 10 && gibibytes <= 2 ** 20 ? `${gibibytes}GiB` : undefined
}

/** By default a node is named after its machine. */
function defaultName(): string {
  return hostname().split('.')[0]?.slice(0, 64) || 'kairos'
}

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}
