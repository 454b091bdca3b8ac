// The service of the node that a command names, as `service`, `up`, `stop` and `doctor` see it.
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { resolvePaths, type Paths } from '../config/paths.ts'
import { readStartFailure } from '../host/start-failure.ts'
import { version } from '../host/version.ts'
import { lockHolder } from '../storage/lock.ts'
import { findExisting } from '../system/mounts.ts'
import { managerOf } from '../system/services/choose.ts'
import { isOfShell } from '../system/services/lasting-program.ts'
import { HARMFUL_LINGERING } from '../system/services/lingering.ts'
import type { Manager, Service } from '../system/services/manager.ts'
import { listMachineUnits, type MachineUnit } from '../system/services/systemd.ts'
import { IS_LINUX } from '../system/system.ts'
import { runTool } from '../system/tools.ts'
import type { Io } from './io.ts'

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
  const service: Service = {
    suffix: isDefault ? '' : `-${hash('sha256', paths.root).slice(0, 8)}`,
    command: [process.execPath, resolve(process.argv[1]!), ...(isDefault ? [] : ['--path', paths.root])],
    // The manager may have other values than the shell.
    variables: isDefault ? { XDG_DATA_HOME: dirname(paths.root), XDG_CONFIG_HOME: dirname(dirname(paths.config)) } : {},
    root: paths.root,
    log: paths.log,
    // A node that takes itself for a child of npm stops when its parent ends.
    env: { ...env, npm_command: undefined },
  }
  return { paths, service, manager: managerOf(service) }
}

export async function isInstalled({ manager }: Place): Promise<boolean> {
  return existsSync(manager.file) && (await manager.isRegistered())
}

/** Finds the unit of the whole machine that runs this node. */
export async function findMachineUnit({ paths, service }: Place): Promise<MachineUnit | undefined> {
  const self = process.geteuid?.() === 0 ? 'root' : service.env['USER']
  return (IS_LINUX ? await listMachineUnits(service.env) : []).find(({ root, user }) =>
    root === undefined
      ? service.suffix === '' && user === self
      : root === paths.root ||
        (existsSync(root) && findExisting(root) === findExisting(paths.root) && existsSync(paths.root)),
  )
}

export interface ServiceFault {
  message: string
  remedy: string
}

/** @returns why the service would not start the node, or not as it should; undefined also if there is no service */
export async function findServiceFault(place: Place): Promise<ServiceFault | undefined> {
  const { paths, service, manager } = place
  if (!existsSync(manager.file)) return undefined
  const unit = await findMachineUnit(place)
  if (unit !== undefined)
    return { message: `the machine’s unit ${unit.name} runs this node too`, remedy: `run ${kairos('service rm')}` }
  const remedy = `run ${kairos('service install')}`
  // A session without a manager, such as that of sudo, cannot ask it.
  const canAsk = (await manager.findObstacle?.()) === undefined
  if (canAsk && !(await manager.isRegistered())) return { message: `${manager.name} is not enabled`, remedy }
  const message = await findProgramFault(manager.readProgram(), service)
  if (message !== undefined) return { message, remedy }
  if ((await manager.advice?.()) === HARMFUL_LINGERING) return { message: 'lingering is on', remedy: HARMFUL_LINGERING }
  const failure = (await lockHolder(paths.lock)) === undefined ? await readStartFailure(paths.root) : undefined
  return (
    failure && { message: `its last start failed: ${failure.message}`, remedy: `correct that, and run ${kairos('up')}` }
  )
}

async function findProgramFault([node, bin]: string[], { command, env }: Service): Promise<string | undefined> {
  // A person has written this definition.
  if (node === undefined || bin === undefined) return undefined
  for (const path of [node, bin]) {
    if (!existsSync(path)) return `it starts ${path}, which no longer exists`
    if (isOfShell(path, env)) return `it starts ${path}, which will be gone after a boot`
  }
  const { isOk, stdout, complaint } = await runTool(node, [bin, ...command.slice(2), '--version'], env)
  if (!isOk) return `its program fails: ${/^.*error.*$/im.exec(complaint)?.[0] ?? complaint}`
  const [theirs, ours] = [/\d+\.\d+\.\d+/.exec(stdout)?.[0], version().version]
  const isOlder = theirs !== undefined && theirs.localeCompare(ours.split('-')[0]!, 'en', { numeric: true }) < 0
  return isOlder ? `it starts Kairos ${theirs} from ${bin}, although ${ours} is installed` : undefined
}
