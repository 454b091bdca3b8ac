import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, forThisNode, type Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { findMachineUnit, findServiceFault, isInstalled, placeOf, type Place } from '../../base/cli/service-place.ts'
import { withOrderlyEnd } from '../../base/cli/termination.ts'
import { list, printable } from '../../base/cli/text.ts'
import { becomeOwner } from '../../base/system/owner.ts'
import { lacksNode } from '../../base/host/drives.ts'
import { showVersion } from '../../base/http/identity-routes.ts'
import { lockHolder } from '../../base/storage/lock.ts'
import type { Manager } from '../../base/system/services/manager.ts'
import { keepInBackground } from '../../base/system/services/task-scheduler.ts'
import { define, sparesOf } from './own-service.ts'
import { keep, stopSupervisor } from './supervisor.ts'

const LONGEST_WAIT_S = 180
const POLL_MS = 200

export const register: Register = (program, io) => {
  const group = program.command('service').description('run the node as a service that starts by itself')
  examples(group, 'kairos service install')
  const installing = group
    .command('install')
    .description('have systemd, launchd or the Task Scheduler run the node for this user, and start it now')
    .option('--no-start', 'start the node only at the next login')
    .action(({ start }: { start: boolean }) => install(io, placeOf(io), start))
  examples(installing, 'kairos service install')
  const showing = group
    .command('status')
    .description('show whether the service is installed and would start, whether the node runs, and where its log is')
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
    .option('--no-service', `do so without an installed service, as ${kairos('up --no-service')} does`)
    .action(async ({ background, service: isService }: { background?: true; service: boolean }) => {
      const { paths, service, manager } = placeOf(io)
      if (background) return void (await keepInBackground(service))
      // The lock and the log lie in the node's directory, and on Windows the definition of the service does too.
      const isRemoved = () =>
        existsSync(paths.root) && !existsSync(manager.file) && dirname(manager.file) !== paths.root
      while (isService && lacksNode(paths) && !isRemoved()) await sleep(5 * POLL_MS, io.signal)
      becomeOwner(paths, io)
      // Without a service, the node runs for as long as its directory is there.
      const file = isService ? manager.file : paths.genesis
      await withOrderlyEnd(io, ({ signal }) => keep(service, { file, signal }))
    })
  examples(command, 'kairos service keep')
}

async function install(io: Io, place: Place, shouldStart: boolean): Promise<void> {
  const { paths, manager } = place
  await define(place)
  if (!existsSync(paths.genesis))
    advise(
      io,
      `There is no node yet. Run ${kairos('up')} or ${kairos('up TICKET')}. If the node lies on a drive, mount it and run ${kairos('service install')} again.`,
    )
  else if ((await lockHolder(paths.lock)) !== undefined)
    advise(
      io,
      `The node runs already. To restart it as this service, run ${kairos('stop')} and ${kairos('service install')}.`,
    )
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
    else await io.waitFor('the node to start', awaitStart(io, manager, isUp))
  }
  const advice = await manager.advice?.()
  if (advice !== undefined) io.note(advice)
  await show(io, place)
}

async function show(io: Io, place: Place): Promise<void> {
  const { paths, manager } = place
  const { kind, name, file, log } = manager
  const installed = await isInstalled(place)
  const pid = (await lockHolder(paths.lock)) ?? null
  const fault = (await findServiceFault(place)) ?? null
  const machineUnit = (await findMachineUnit(place))?.name ?? null
  const absent = machineUnit === null ? 'not installed' : `the machine’s unit ${machineUnit}`
  await io.document({ installed, running: pid !== null, pid, manager: kind, name, file, log, fault, machineUnit }, () =>
    list([
      ['service', printable(installed ? `installed: ${name} (${kind})` : absent)],
      ...Object.entries(fault ? { fault: fault.message, remedy: forThisNode(io, fault.remedy) } : {}).map(
        ([label, text]): [string, string] => [label, printable(text)],
      ),
      ['node', pid === null ? 'not running' : `running, pid ${pid}`],
      ...(installed ? ([['log', printable(log)]] as [string, string][]) : []),
    ]),
  )
}

async function remove(io: Io, { paths, service, manager }: Place): Promise<void> {
  const removed = existsSync(manager.file)
  await manager.unregister()
  await rm(manager.file, { force: true })
  // A supervisor that `kairos up` has started in the background belongs to no service.
  if (removed) await io.waitFor('the node to stop', stopSupervisor(paths.root, io.signal))
  if (removed) await rm(sparesOf(service), { recursive: true, force: true, maxRetries: 5 })
  if ((await lockHolder(paths.lock)) !== undefined)
    advise(io, `A node that the service did not start still runs; ${kairos('stop')} stops it.`)
  await io.document({ removed }, () => (removed ? 'the service is removed' : 'no service is installed'))
}

async function awaitStart(io: Io, { log }: Manager, isUp: () => Promise<boolean>): Promise<void> {
  const failure = 'the service is installed, but its node has not started'
  const late = AbortSignal.timeout(LONGEST_WAIT_S * 1000)
  while (!(await isUp())) {
    if (late.aborted)
      throw new CodedError('E_SERVICE', `${failure} within ${LONGEST_WAIT_S} s`, { hint: `read its log: ${log}` })
    await sleep(POLL_MS, io.signal)
  }
}
