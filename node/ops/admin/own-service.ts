// Installs and stops the service of the node that a command names.
import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { findMachineUnit, type Place } from '../../base/cli/service-place.ts'
import { defaultDirectory } from '../../base/config/paths.ts'
import { ensureDirectory, writeFileDurable } from '../../base/storage/files.ts'
import { lockHolder } from '../../base/storage/lock.ts'
import { becomeOwner, findOtherOwner } from '../../base/system/owner.ts'
import { managerOf } from '../../base/system/services/choose.ts'
import { makeLasting, pruneSpares } from '../../base/system/services/lasting-program.ts'
import type { Service } from '../../base/system/services/manager.ts'
import { stopSupervisor, supervisorLock } from './supervisor.ts'

/** It is not in the node's directory, whose drive may be missing when the service starts. */
export const sparesOf = ({ suffix, env }: Service): string => `${defaultDirectory('DATA', env)}-service${suffix}`

/** @returns why this user must not have a service for the node; it completes "because …" */
export async function findRival(place: Place): Promise<string | undefined> {
  const unit = await findMachineUnit(place)
  if (unit !== undefined) return `the machine’s unit ${unit.name} runs the node`
  return findOtherOwner(place.paths) && 'the node belongs to another user'
}

/** Writes the definition of the service, and has it start at each login. */
export async function define(place: Place): Promise<void> {
  const { paths, service, manager } = place
  const rival = await findRival(place)
  if (rival !== undefined)
    throw new CodedError('E_SERVICE', `no service is installed, because ${rival}`, {
      hint: `a node can have only one service, either its owner’s or the machine’s; ${kairos('up')} starts the node`,
    })
  const odd = [...service.command, ...Object.values(service.variables)].find((word) => /\p{Cc}/u.test(word))
  if (odd !== undefined)
    throw new CodedError('E_SERVICE', `the path ${JSON.stringify(odd)} has a control character`, {
      hint: 'rename that directory',
    })
  const program = await makeLasting(service.command, sparesOf(service), service.env)
  const definition = managerOf({ ...service, command: [...program, ...service.command.slice(2)] }).definition()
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
  // A running node may have been started from an earlier copy.
  if ((await lockHolder(paths.lock)) === undefined) await pruneSpares(program, sparesOf(service))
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
