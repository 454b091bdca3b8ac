import { existsSync, statSync } from 'node:fs'
import { MIN_CHAIN_VERSION } from '../../../../protocols/admission/constants.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Paths } from '../../../base/config/paths.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { beginTrial } from '../../../base/host/trial.ts'
import { version } from '../../../base/host/version.ts'
import { acquireLock } from '../../../base/storage/lock.ts'
import { becomeOwner } from '../../../base/system/owner.ts'
import { become, Children, endAs, type End, type Program } from './child.ts'
import {
  changeLaunchState,
  failTrial,
  PROGRAM_BIN,
  readLaunchState,
  releasePath,
  type LaunchState,
  type Trial,
} from './launch-state.ts'
import { RESTART_CODE, thisProcess, type Launched } from './launched.ts'
import { updatePath } from './places.ts'
import { isOlder } from './versions.ts'

/** This ends the trial of a release that takes its launcher or its machine down with it. */
const MAX_STARTS = 5
/** A launcher may outlive the files of its own release. */
const OWN_VERSION = version().version

/** @returns the exit code of the program that ran instead of this one; undefined if this one is to run the command */
export async function launch(paths: Paths, isRun: boolean): Promise<number | undefined> {
  const { root } = paths
  if (!isRun) return thisProcess.launched === undefined ? forwardVerb(paths) : undefined
  const state = await readLaunchState(root)
  if (thisProcess.launched !== undefined || (state.trial ?? state.abandoned)?.isImage === true)
    return enterTrial(root, state)
  if (state.trial === undefined && currentOf(state) === undefined) return undefined
  runAsOwner(paths)
  return supervise(paths)
}

/** The node has stopped, and the program that `launch.json` names now is to take its place. */
export async function restart(paths: Paths): Promise<number> {
  if (thisProcess.launched?.hasLauncher === true) return RESTART_CODE
  // A new process gives the memory of the node back.
  become({ bin: installedBin(), launched: undefined })
  return supervise(paths)
}

/** Verbs that open the node's files must be those of the release that wrote them. */
async function forwardVerb(paths: Paths): Promise<number | undefined> {
  const { root } = paths
  if (process.geteuid?.() !== 0 && !isOwner(root)) return undefined
  const state: LaunchState = await readLaunchState(root).catch(() => ({}))
  // A system image on trial runs the verbs too, and `restore` writes to the stores.
  if (state.trial?.isImage === true && state.trial.version === OWN_VERSION) beginTrial(state.trial.formats)
  const release = currentOf(state)
  const program = programOf(root, release, false)
  if (release === undefined || !existsSync(program.bin)) return undefined
  runAsOwner(paths)
  become(program)
  return endAs(await new Children(false).run(program))
}

async function enterTrial(root: string, state: LaunchState): Promise<number | undefined> {
  const { abandoned } = state
  const isBack = abandoned?.version === OWN_VERSION
  const { trial } = isBack ? await changeLaunchState(root, { trial: abandoned, abandoned: undefined }) : state
  if (trial === undefined) return undefined
  if (trial.isImage && trial.version !== OWN_VERSION)
    await failTrial(root, trial, 'the machine has started its earlier system again')
  else if ((trial.formats['chain'] ?? 0) < MIN_CHAIN_VERSION) return refuseTrial(root, trial)
  else beginTrial(trial.formats)
  return undefined
}

/** No store has been opened yet, so the replaced program finds everything as it left it. */
async function refuseTrial(root: string, trial: Trial): Promise<number> {
  await goBack(root, trial, 'it cannot replace a release before 0.9.0; update to 0.9.0 first, or install it by hand')
  // A launcher starts the replaced program at once. An appliance goes back when its node does not come up.
  return thisProcess.launched?.hasLauncher === true ? RESTART_CODE : EXIT.refused
}

/** Watches a release on trial. Any other program needs no launcher, and takes over this process where it can. */
async function supervise(paths: Paths): Promise<number> {
  const { root } = paths
  const children = new Children(true)
  for (;;) {
    const state = await readLaunchState(root)
    if (children.isStopAsked) return 0
    const { trial } = state
    const end = trial === undefined ? await runCurrent(root, state, children) : await runTrial(paths, children)
    if (end !== undefined && end.code !== RESTART_CODE) return endAs(end)
  }
}

function runCurrent(root: string, state: LaunchState, children: Children): Promise<End> {
  const program = programOf(root, currentOf(state), false)
  if (!existsSync(program.bin))
    throw new CodedError('E_UPDATE_LAUNCH', `the release that this node runs is missing: ${program.bin}`, {
      hint: `install version ${state.current?.version} or a later one, then remove ${updatePath(root, 'launch.json')}`,
    })
  become(program)
  return children.run(programOf(root, currentOf(state), true))
}

/** @returns undefined if the trial has failed */
async function runTrial({ root, lock }: Paths, children: Children): Promise<End | undefined> {
  // A second `kairos run` must fail here. Its release would fail to lock the directory, and would count as crashed.
  await (await acquireLock(lock)).release()
  const own = await acquireLock(updatePath(root, 'lock'))
  try {
    const { trial } = await readLaunchState(root)
    if (trial === undefined) return undefined
    if (trial.starts >= MAX_STARTS) return await goBack(root, trial, `it was started ${MAX_STARTS} times`)
    if (isOlder(trial.version, OWN_VERSION)) return await goBack(root, trial, 'a later version was installed')
    await changeLaunchState(root, { trial: { ...trial, starts: trial.starts + 1 } })
    if (children.isStopAsked) return undefined
    const { end, fault } = await watch(programOf(root, trial, true), trial, children)
    // The node may have ended the trial itself, and then it may even have begun the next one.
    const isSame = (await readLaunchState(root)).trial?.cid === trial.cid
    return isSame && fault !== undefined ? await goBack(root, trial, fault) : end
  } finally {
    await own.release()
  }
}

async function watch(program: Program, { readyWithinS }: Trial, children: Children) {
  let [isUp, isLate] = [false, false]
  let timer: NodeJS.Timeout | undefined
  const end = await children.run(program, (child) => {
    timer = setTimeout(() => (isLate = child.kill('SIGKILL')), readyWithinS * 1000)
    child.on('message', (message: { update?: unknown }) => {
      if (message.update === 'up') isUp = true
      if (message.update === 'ready') timer?.refresh()
      if (message.update === 'kept') timer = void clearTimeout(timer)
    })
  })
  clearTimeout(timer)
  // `kairos stop` ends a node with the code 0, but so may a broken program that never starts one.
  const isOrderly = children.isStopAsked || (isUp && end.code === 0)
  const crash = isOrderly ? undefined : `it ended with ${end.signal ?? `exit code ${end.code}`}`
  // A release that was confirmed a moment before the deadline must be started again.
  if (isLate) return { end: undefined, fault: `it was not ready within ${readyWithinS} s` }
  return { end, fault: crash }
}

async function goBack(root: string, trial: Trial, reason: string): Promise<undefined> {
  await failTrial(root, trial, reason)
  process.stderr.write(`release ${trial.version} has failed its trial, because ${reason}; going back\n`)
}

/** A later version that somebody has installed by hand takes precedence. */
function currentOf({ current }: LaunchState): LaunchState['current'] {
  return current === undefined || isOlder(current.version, OWN_VERSION) ? undefined : current
}

function programOf(root: string, chosen: LaunchState['current'], hasLauncher: boolean): Program {
  const release = chosen && { cid: chosen.cid, version: chosen.version }
  const launched: Launched = { installed: installedBin(), release, hasLauncher }
  return { bin: release === undefined ? launched.installed : releasePath(root, release.cid, PROGRAM_BIN), launched }
}

function installedBin(): string {
  return thisProcess.launched?.installed ?? process.argv[1]!
}

/** The node's user can change the release, and could otherwise make an administrator run any code. */
function runAsOwner(paths: Paths): void {
  becomeOwner(paths, { env: process.env, note: (text) => process.stderr.write(`${text}\n`) })
  if (!isOwner(paths.root))
    throw new CodedError('E_UPDATE_LAUNCH', `${paths.root} belongs to another user, and so does the release in it`, {
      hint: 'run this command as that user',
    })
}

function isOwner(root: string): boolean {
  const user = process.geteuid?.()
  return user === undefined || [root, updatePath(root)].every((path) => statSync(path).uid === user)
}
