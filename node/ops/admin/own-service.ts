// The service of the node that a command names, as `service`, `up` and `stop` see it.
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { resolvePaths, type Paths } from '../../base/config/paths.ts'
import { ensureDirectory, writeFileDurable } from '../../base/storage/files.ts'
import { lockHolder } from '../../base/storage/lock.ts'
import { becomeOwner } from '../../base/system/owner.ts'
import { managerOf } from '../../base/system/services/choose.ts'
import type { Manager, Service } from '../../base/system/services/manager.ts'
import { stopSupervisor, supervisorLock } from './supervisor.ts'

export interface Place {
  paths: Paths
  service: Service
  manager: Manager
}

export function placeOf({ flags, env }: Io): Place {
  if (flags.api !== undefined)
    throw new CodedError('E_USAGE', 'a service belongs to a directory on this machine, not to an API address', {
      hint: 'leave out --api and KAIROS_API, and name the node with --path',
    })
  const paths = resolvePaths({ path: flags.path, env })
  const isDefault = (flags.path ?? env['KAIROS_PATH'] ?? '') === ''
  const places = ['XDG_DATA_HOME', 'XDG_CONFIG_HOME'].filter((name) => isDefault && env[name] !== undefined)
  const service: Service = {
    suffix: isDefault ? '' : `-${hash('sha256', paths.root).slice(0, 8)}`,
    command: [process.execPath, resolve(process.argv[1]!), ...(isDefault ? [] : ['--path', paths.root])],
    variables: Object.fromEntries(places.map((name) => [name, env[name]!])),
    root: paths.root,
    log: paths.log,
    // A node that takes itself for a child of npm stops when its parent ends.
    env: { ...env, npm_command: undefined },
  }
  return { paths, service, manager: managerOf(service) }
}

/** Writes the definition of the service, and has it start at each login. */
export async function define({ paths, service, manager }: Place): Promise<void> {
  const odd = [...service.command, ...Object.values(service.variables)].find((word) => /\p{Cc}/u.test(word))
  if (odd !== undefined)
    throw new CodedError('E_SERVICE', `the path ${JSON.stringify(odd)} has a control character`, {
      hint: 'rename that directory',
    })
  const definition = manager.definition()
  const isNew = !existsSync(manager.file)
  if (dirname(manager.file) === paths.root) await ensureDirectory(paths.root)
  await mkdir(dirname(manager.file), { recursive: true })
  await writeFileDurable(manager.file, definition, { mode: 0o644 })
  try {
    await manager.register()
  } catch (error) {
    if (isNew) await rm(manager.file, { force: true })
    throw error
  }
}

export async function isInstalled({ manager }: Place): Promise<boolean> {
  return existsSync(manager.file) && (await manager.isRegistered())
}

/**
 * Stops the supervisor or the unit that keeps the node, and with it the node, whether or not its API answers.
 *
 * @returns whether one was at work
 */
export async function stopKept(io: Io, { paths, manager }: Place): Promise<boolean> {
  const isActive = existsSync(manager.file) && (await manager.isActive?.()) === true
  if (isActive) await io.waitFor('the service to stop', manager.stop!())
  if ((await lockHolder(supervisorLock(paths.root))) === undefined) return isActive
  becomeOwner(paths, io)
  await io.waitFor('the node to stop', stopSupervisor(paths.root, io.signal))
  return true
}
