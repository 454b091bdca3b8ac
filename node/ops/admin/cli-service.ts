import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import type { Command } from 'commander'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { withOrderlyEnd } from '../../base/cli/termination.ts'
import { list, printable } from '../../base/cli/text.ts'
import { resolvePaths, type Paths } from '../../base/config/paths.ts'
import { becomeOwner } from '../../base/system/owner.ts'
import { lacksNode } from '../../base/host/drives.ts'
import { showVersion } from '../../base/http/identity-routes.ts'
import { ensureDirectory, writeFileDurable } from '../../base/storage/files.ts'
import { lockHolder } from '../../base/storage/lock.ts'
import { managerOf } from '../../base/system/services/choose.ts'
import type { Manager, Service } from '../../base/system/services/manager.ts'
import { keepInBackground } from '../../base/system/services/task-scheduler.ts'
import { keep, supervisorLock } from './supervisor.ts'

const LONGEST_WAIT_S = 180
const POLL_MS = 200

interface Place {
  paths: Paths
  service: Service
  manager: Manager
}

export const register: Register = (program, io) => {
  const group = program.command('service').description('keep the node running in the background, from each login on')
  examples(group, 'kairos service install')
  const installing = group
    .command('install')
    .description('have systemd, launchd or the Task Scheduler run the node for this user, and start it now')
    .option('--no-start', 'start the node only at the next login')
    .action(({ start }: { start: boolean }) => install(io, placeOf(io), start))
  examples(installing, 'kairos service install')
  const showing = group
    .command('status')
    .description('show whether the service is installed, whether the node runs, and where its log is')
    .action(() => show(io, placeOf(io)))
  examples(showing, 'kairos service status')
  const removing = group
    .command('rm')
    .description('stop the service and remove it; the files and keys of the node stay')
    .action(() => remove(io, placeOf(io)))
  examples(removing, 'kairos service rm')
  keepVerb(group, io)
}

function keepVerb(group: Command, io: Io): void {
  const command = group
    .command('keep', { hidden: true })
    .description('run the node and restart it after a failure; launchd and the Task Scheduler call this')
    .option('--background', 'do so in a new process without a window')
    .action(async ({ background }: { background?: true }) => {
      const { paths, service, manager } = placeOf(io)
      if (background) return keepInBackground(service)
      // The lock and the log lie in the node's directory, and on Windows the definition of the service does too.
      const isRemoved = () =>
        existsSync(paths.root) && !existsSync(manager.file) && dirname(manager.file) !== paths.root
      while (lacksNode(paths) && !isRemoved()) await sleep(5 * POLL_MS, io.signal)
      becomeOwner(paths, io)
      await withOrderlyEnd(io, ({ signal }) => keep(service, { file: manager.file, signal }))
    })
  examples(command, 'kairos service keep')
}

function placeOf({ flags, env }: Io): Place {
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

async function install(io: Io, place: Place, shouldStart: boolean): Promise<void> {
  const { paths, manager } = place
  await define(place)
  if (!existsSync(paths.key))
    advise(
      io,
      'There is no node yet. Run `kairos init` or `kairos join`, or mount its drive, and then `kairos service install` again.',
    )
  else if ((await lockHolder(paths.lock)) !== undefined)
    advise(io, 'The node runs already. To restart it as this service, run `kairos stop` and `kairos service install`.')
  else if (shouldStart) {
    await manager.start()
    // A client reads the node's address and token only once, and the node has not written them yet.
    const isUp = () =>
      createClient(io)
        .ask(showVersion)
        .then(Boolean, () => false)
    const { obstacleOf } = await import('../../base/host/drives.ts')
    const obstacle = await obstacleOf(paths, io.env).catch(() => undefined)
    if (obstacle !== undefined) advise(io, obstacle)
    else await waitFor(io, manager, 'the service is installed, but its node has not started', isUp)
  }
  const advice = await manager.advice?.()
  if (advice !== undefined) io.note(advice)
  await show(io, place)
}

async function define({ paths, service, manager }: Place): Promise<void> {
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

async function show(io: Io, { paths, manager }: Place): Promise<void> {
  const { kind, name, file, log } = manager
  const installed = existsSync(file) && (await manager.isRegistered())
  const pid = (await lockHolder(paths.lock)) ?? null
  await io.document({ installed, running: pid !== null, pid, manager: kind, name, file, log }, () =>
    list([
      ['service', installed ? printable(`installed: ${name} (${kind})`) : 'not installed'],
      ['node', pid === null ? 'not running' : `running, pid ${pid}`],
      ...(installed ? ([['log', printable(log)]] as [string, string][]) : []),
    ]),
  )
}

async function remove(io: Io, { paths, manager }: Place): Promise<void> {
  const removed = existsSync(manager.file)
  await manager.unregister()
  await rm(manager.file, { force: true })
  const isDown = async () => (await lockHolder(supervisorLock(paths.root))) === undefined
  await waitFor(io, manager, 'the service is removed, but its node has not stopped', isDown)
  if ((await lockHolder(paths.lock)) !== undefined)
    advise(io, 'A node that the service did not start still runs; `kairos stop` stops it.')
  await io.document({ removed }, () => (removed ? 'the service is removed' : 'no service is installed'))
}

async function waitFor(io: Io, { log }: Manager, failure: string, isDone: () => Promise<boolean>): Promise<void> {
  const late = AbortSignal.timeout(LONGEST_WAIT_S * 1000)
  while (!(await isDone())) {
    if (late.aborted)
      throw new CodedError('E_SERVICE', `${failure} within ${LONGEST_WAIT_S} s`, { hint: `read its log: ${log}` })
    await sleep(POLL_MS, io.signal)
  }
}
