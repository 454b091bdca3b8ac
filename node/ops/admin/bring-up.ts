// The second half of `kairos up`: it starts the node of a directory, unless that runs, and waits for it.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { findMachineUnit, isInstalled, type Place } from '../../base/cli/service-place.ts'
import { shellWord } from '../../base/cli/text.ts'
import { loadConfig } from '../../base/config/node-config.ts'
import { ALLOCATOR_ENV } from '../../base/host/allocator.ts'
import { obstacleOf, requireDrives } from '../../base/host/drives.ts'
import type { Finding } from '../../base/host/findings.ts'
import { forgetStartFailure, readStartFailure } from '../../base/host/start-failure.ts'
import { showVersion } from '../../base/http/identity-routes.ts'
import { lockHolder } from '../../base/storage/lock.ts'
import { order } from '../../base/system/services/manager.ts'
import { listMachineUnits } from '../../base/system/services/systemd.ts'
import { ENDS_WITH_SSH, keepInBackground } from '../../base/system/services/task-scheduler.ts'
import { IS_WINDOWS } from '../../base/system/system.ts'
import { runTool } from '../../base/system/tools.ts'
import type { StatusDocument } from '../status/index.ts'
import { define, findRival, stopKept } from './own-service.ts'
import { supervisorLock } from './supervisor.ts'

const LONGEST_START_S = 180
/** A node that is not ready by then lacks something that waiting will not bring, such as the other voters of its cell. */
const LONGEST_READYING_S = 60
/** An inviter proposes a newcomer within this time, unless a person has to type the motion. */
const LONGEST_MOVING_S = 15
const POLL_MS = 200
export const LEFT_MESH = 'its cell has left the mesh'

export interface Running {
  /** `elsewhere` is a terminal, or a supervisor that Kairos does not know. */
  runs: 'service' | 'background' | 'elsewhere'
  wasRunning: boolean
  /** A file, or the command that prints the log. */
  log: string | null
}

type Started = Running & { advice: string[] }

/** Root who leaves out --path on a server means the machine's node, and not a new one beside it. */
export async function refuseSecondNode({ paths, service }: Place): Promise<void> {
  if (process.geteuid?.() !== 0 || service.suffix !== '' || existsSync(paths.genesis)) return
  const unit = (await listMachineUnits(service.env)).find(({ root }) => root !== undefined && root !== paths.root)
  if (unit !== undefined)
    throw new CodedError('E_SERVICE', `this machine already has a node in ${unit.root}, which ${unit.name} runs`, {
      hint: `run ${kairos(`--path ${shellWord(unit.root!)} up`)}; for a second node, name another directory`,
    })
}

/** Resolves when the node's API answers. @throws {CodedError} the error with which the node has refused to start */
export async function bringUp(io: Io, place: Place, wantsService: boolean): Promise<Started> {
  const { paths } = place
  const unit = (await findMachineUnit(place))?.name
  if ((await lockHolder(paths.lock)) !== undefined) {
    const running = await findRunning(place, unit)
    if (await awaitApi(io, place, running, async () => (await lockHolder(paths.lock)) === undefined)) return running
  }
  // A supervisor may be waiting to restart a node that has failed.
  await stopKept(io, place)
  // A service would wait for a missing drive without end. The node itself reports any other fault.
  if ((await obstacleOf(paths, io.env).catch(() => undefined)) !== undefined) await requireDrives(paths, io.env)
  await forgetStartFailure(paths.root)
  const { hasEnded, ...started } = await (wantsService ? launch(io, place, unit) : startInBackground(place))
  if (await awaitApi(io, place, started, hasEnded)) return started
  throw new CodedError('E_SERVICE', 'the node exited before it was ready', { hint: `read its log: ${started.log}` })
}

async function findRunning(place: Place, unit: string | undefined): Promise<Started> {
  const { paths, manager } = place
  const isKept = (await lockHolder(supervisorLock(paths.root))) !== undefined
  const isService = (await isInstalled(place)) && ((await manager.isActive?.()) ?? isKept)
  const found = { wasRunning: true, advice: [] }
  if (isService) return { ...found, runs: 'service', log: manager.log, advice: await adviseOn(place) }
  if (isKept) return { ...found, runs: 'background', log: paths.log }
  if (unit !== undefined && (await isUnitActive(place, unit))) return { ...found, runs: 'service', log: logOf(unit) }
  const advice = [`To run it as a service, run ${kairos('stop')} and then ${kairos('up')}.`]
  return { ...found, runs: 'elsewhere', log: null, advice }
}

type Launch = Started & { hasEnded: () => Promise<boolean> }

const logOf = (unit: string): string => `journalctl --unit ${unit}`

async function isUnitActive({ service }: Place, unit: string): Promise<boolean> {
  return (await runTool('systemctl', ['is-active', unit], service.env)).stdout.startsWith('activ')
}

async function startUnit(place: Place, unit: string): Promise<Launch> {
  const hint = `the machine’s unit runs this node, so run \`systemctl start ${unit}\` as root`
  await order('systemctl', ['--no-ask-password', 'start', unit], place.service.env, hint)
  const hasEnded = async () => !(await isUnitActive(place, unit))
  return { runs: 'service', wasRunning: false, log: logOf(unit), advice: [], hasEnded }
}

async function launch(io: Io, place: Place, unit: string | undefined): Promise<Launch> {
  if (unit !== undefined) return startUnit(place, unit)
  const obstacle = (await findRival(place)) ?? (await place.manager.findObstacle?.())
  return obstacle === undefined ? startService(io, place) : startInBackground(place, obstacle)
}

async function startService(io: Io, place: Place): Promise<Launch> {
  const { paths, manager } = place
  await define(place)
  const advice = await adviseOn(place)
  await manager.start()
  const { sources = {} } = await loadConfig({ path: paths.config, env: io.env }).catch(() => ({ sources: undefined }))
  const unseen = Object.keys(sources).filter((key) => sources[key] === 'variable')
  if (unseen.length > 0)
    advice.push(
      `A service does not see your environment variables, so set this with ${kairos('config set')}: ${unseen.join(', ')}.`,
    )
  const hasEnded = async () => (await manager.isActive?.()) === false
  return { runs: 'service', wasRunning: false, log: manager.log, advice, hasEnded }
}

async function adviseOn({ manager }: Place): Promise<string[]> {
  await manager.outliveLogin?.()
  return [(await manager.advice?.()) ?? []].flat()
}

async function startInBackground({ paths, service }: Place, obstacle?: string): Promise<Launch> {
  const { KAIROS_PASSPHRASE_FILE: passphrase } = service.env
  const env = {
    ...ALLOCATOR_ENV,
    ...service.env,
    // These are meant for this command, and the node has another working directory.
    KAIROS_TIMEOUT: undefined,
    KAIROS_JSON: undefined,
    KAIROS_QUIET: undefined,
    KAIROS_PASSPHRASE_FILE: passphrase && resolve(passphrase),
  }
  const child = await keepInBackground({ ...service, env }, '--no-service')
  // The supervisor of another `kairos up` may have been quicker.
  const hasEnded = async () =>
    (child.exitCode ?? child.signalCode) !== null && (await lockHolder(supervisorLock(paths.root))) === undefined
  const advice = obstacle === undefined ? [] : [`It is not a service, because ${obstacle}.`]
  if (IS_WINDOWS && 'SSH_CONNECTION' in service.env) advice.push(ENDS_WITH_SSH)
  return { runs: 'background', wasRunning: false, log: paths.log, advice, hasEnded }
}

/** @returns false if the node has ended without a recorded cause */
async function awaitApi(io: Io, place: Place, running: Running, hasEnded: () => Promise<boolean>): Promise<boolean> {
  const late = AbortSignal.timeout(LONGEST_START_S * 1000)
  const look = async (): Promise<boolean> => {
    // A client reads the node's address and token only once, and the node may not have written them yet.
    while (
      !(await createClient(io)
        .ask(showVersion)
        .then(Boolean, () => false))
    ) {
      const isOver = await hasEnded()
      const failure = running.wasRunning ? undefined : await readStartFailure(place.paths.root)
      if (failure !== undefined) {
        // Otherwise the node would be restarted every few seconds, and fail again.
        await stopKept(io, place)
        throw failure
      }
      if (isOver) return false
      if (late.aborted)
        throw new CodedError('E_SERVICE', `the node has not started within ${LONGEST_START_S} s, and keeps trying`, {
          hint: `read its log${running.log === null ? '' : ` (${running.log})`}, or end it with ${kairos('stop')}`,
        })
      await sleep(POLL_MS, io.signal)
    }
    return true
  }
  return io.waitFor('the node to start', look())
}

/**
 * Waits until the node is ready. A terminal shows each reason that lasts, such as a voter that is off.
 *
 * @returns the reasons why the node is still not ready, if any, and the admission if only people can bring that further
 */
export async function awaitReady(
  io: Io,
  loadStatus: () => Promise<Pick<StatusDocument, 'reasons' | 'waiting' | 'hasLeftMesh'>>,
): Promise<{ reasons: string[]; admission: Finding | undefined }> {
  const late = AbortSignal.timeout(LONGEST_READYING_S * 1000)
  let [status, unmoved] = [await loadStatus(), undefined as AbortSignal | undefined]
  // The cell of a newcomer has not started, which is its only reason once it has caught up.
  const findAdmission = () =>
    status.reasons.length === 1 ? status.waiting?.find(({ check }) => check === 'admission') : undefined
  function isOver(): boolean {
    // The others refuse a cell that has left, so no peer will come.
    if (status.hasLeftMesh) return true
    // A restored operator waits for people too.
    if (status.waiting?.some(({ check }) => check === 'recovery')) return true
    const admission = findAdmission()
    if (admission !== undefined) unmoved ??= AbortSignal.timeout(LONGEST_MOVING_S * 1000)
    return (
      late.aborted ||
      status.reasons.length === 0 ||
      (admission !== undefined && (!admission.isUnknown || unmoved!.aborted))
    )
  }
  // A count that falls, such as that of missing epochs, is no new reason.
  const essence = (): string => status.reasons.join().replaceAll(/\d+/g, '')
  const awaitChange = async (): Promise<void> => {
    for (const before = essence(); essence() === before && !isOver(); status = await loadStatus())
      await sleep(POLL_MS, io.signal)
  }
  while (!isOver())
    await io.waitFor(
      findAdmission() ? 'the admission' : `the node to be ready (${status.reasons.join('; ')})`,
      awaitChange(),
    )
  if (status.hasLeftMesh) return { reasons: [LEFT_MESH], admission: undefined }
  return { reasons: status.reasons, admission: findAdmission() }
}
