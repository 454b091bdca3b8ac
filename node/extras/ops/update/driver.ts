import { sleeps } from '../../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { RESTART_BY_HAND } from '../../../../protocols/shared/released-texts.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { endTrial, ownFormats } from '../../../base/host/trial.ts'
import { version } from '../../../base/host/version.ts'
import { ownWork } from '../../../base/http/caller.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { stable } from '../maintenance/index.ts'
import type { Board } from './board.ts'
import type { UpdateConfig } from './config.ts'
import { Health } from './health.ts'
import { changeLaunchState, failTrial, readLaunchState, releasePath, type LaunchState } from './launch-state.ts'
import { tellLauncher, thisProcess } from './launched.ts'
import { needsPassphrase, obstacleOf, runHook, surroundingsOf } from './method.ts'
import { confirm, hasTurn, nextAction, report, type Action, type Self } from './rollout.ts'
import { Releases, type StageRequest } from './stage.ts'
import type { Trust } from './trust.ts'
import { isOlder } from './versions.ts'
import type { Rollout, Step, View } from './view.ts'

/** Waiting does not mend these, so they halt the rollout. */
export const LASTING = /^E_UPDATE_(RELEASE|UNTRUSTED|BY_HAND|LAUNCH)$/
/** The reason why a member waits is agreed at most this often. */
const NOTE_EVERY_MS = 10_000

/** Carries out this node's part of a rollout. It writes `launch.json` before it restarts, and before it migrates. */
export class Driver {
  readonly trust: Trust
  readonly releases: Releases
  readonly #node: NodeContext
  readonly #config: UpdateConfig
  readonly #board: Board
  readonly #log: Log
  readonly #health: Health
  #launch: LaunchState
  #notedAt = -Infinity
  #isRestarting = false

  constructor(node: NodeContext, config: UpdateConfig, board: Board, launch: LaunchState, trust: Trust) {
    this.#node = node
    this.#config = config
    this.#board = board
    this.#launch = launch
    this.#log = node.log.forComponent('kairos:update')
    this.#health = new Health(node, config.settle_s, () => this.#turn())
    this.trust = trust
    this.releases = new Releases(node.paths.root)
  }

  get running(): { version: string; cid: string | null; isOnTrial: boolean } {
    const trial = this.#isRestarting ? undefined : this.#launch.trial
    const release = trial ?? thisProcess.launched?.release
    return { version: release?.version ?? version().version, cid: release?.cid ?? null, isOnTrial: trial !== undefined }
  }

  start(): void {
    tellLauncher('up')
    if (this.#launch.trial !== undefined) this.#health.start()
  }

  stop(): Promise<void> {
    return this.#health.stop()
  }

  async obstacle(): Promise<CodedError | undefined> {
    return obstacleOf(this.#config, await surroundingsOf(this.#node.paths))
  }

  /** Verifies and unpacks a release. @returns its version */
  async stage(cid: string, view: View, signal: AbortSignal, accept: StageRequest['accept']): Promise<string> {
    const obstacle = await this.obstacle()
    if (obstacle !== undefined) throw obstacle
    const read = (path: string) => this.#node.content.cat(`${cid}/${path}`, {}, ownWork(signal))
    const anchor = await this.trust.require(view.root)
    return this.releases.stage({
      cid,
      read,
      anchor,
      image: this.#config.image,
      accept,
      now: this.#node.clock.latest(),
      signal,
    })
  }

  /** Does what is due. @returns whether more may be due although the agreed state stays the same */
  async step(signal: AbortSignal): Promise<boolean> {
    if (this.#isRestarting) return false
    // A node that has just joined replays the cell's history, which may begin with a root that was replaced.
    if (this.trust.wouldAdopt && this.#board.view().root !== undefined)
      await this.trust.require((await this.#board.read()).root)
    const { failed } = this.#launch
    if (failed !== undefined) {
      // An appliance cannot tell a rollback from a failure.
      const isWanted = (await this.#board.read()).rollout?.state === 'returning'
      if (!isWanted)
        await this.#report(failed.rollout, 'failed', `the release has failed its trial, because ${failed.reason}`)
      await this.#change({ failed: undefined })
    }
    // A stale view is enough to find that there is nothing to do, because its next change calls this again.
    const guess = nextAction(this.#board.view(), this.#self())
    if (guess === 'rest' || guess === 'wait') return guess === 'wait'
    const view = await this.#board.read()
    try {
      await this.#act(nextAction(view, this.#self()), view, signal)
    } catch (error) {
      if (signal.aborted || view.rollout === undefined) throw error
      const note = error instanceof CodedError && error.hint ? `${error.message}; ${error.hint}` : messageOf(error)
      if (LASTING.test(codeOf(error)) && !this.running.isOnTrial) await this.#report(view.rollout.id, 'failed', note)
      else await this.#note(view, note).then(() => Promise.reject(error))
    }
    return true
  }

  async #act(action: Action, view: View, signal: AbortSignal): Promise<void> {
    const rollout = view.rollout!
    if (typeof action === 'object') await this.#report(rollout.id, action.report)
    else if (action === 'stage') await this.#stageOf(view, signal).then(() => this.#report(rollout.id, 'staged'))
    else if (action === 'try') await this.#try(view, rollout, signal)
    else if (action === 'return') await this.#return(view, signal)
    else if (action === 'keep') await this.#keep()
    else if (action === 'confirm') await this.#board.change((latest) => confirm(latest, this.#node.clock.now()))
  }

  /** Every member verifies the release itself, and believes nothing that the agreed state says about it. */
  async #stageOf(view: View, signal: AbortSignal): Promise<void> {
    const rollout = view.rollout!
    await this.#prune()
    await this.stage(rollout.cid, view, signal, (signed) => {
      if (signed !== rollout.version || !isOlder(this.running.version, signed))
        throw new CodedError('E_UPDATE_RELEASE', `the release is signed as version ${signed}, not ${rollout.version}`)
    })
  }

  async #try(view: View, rollout: Rollout, signal: AbortSignal): Promise<void> {
    // The release may have expired since it was staged, and the key may have been sealed.
    await this.#stageOf(view, signal)
    const { peerId } = this.#self()
    if (!(await this.#takeLease(view, signal))) return
    let isAgreed = false
    await this.#board.change((latest) => {
      isAgreed = latest.rollout?.id === rollout.id && hasTurn(latest, peerId)
      return isAgreed ? report(latest, this.#self(), { id: rollout.id, step: 'trying' }) : {}
    })
    if (!isAgreed) return this.#releaseLease()
    const { id, cid, version: next } = rollout
    const readyWithinS = rollout.readyWithinS + this.#config.settle_s
    const { hook, image = '' } = this.#config
    const trial = {
      cid,
      version: next,
      rollout: id,
      readyWithinS,
      starts: 0,
      formats: ownFormats(),
      isImage: hook !== undefined,
    }
    await this.#change({ trial })
    this.#isRestarting = true
    this.#announce('restarting with a release on trial', next)
    if (hook === undefined) return this.#restart()
    await runHook(hook, 'install', releasePath(this.#node.paths.root, cid, image)).catch(async (error: unknown) => {
      // The reboot may end the hook.
      if (signal.aborted) return
      this.#launch = await failTrial(this.#node.paths.root, trial, messageOf(error))
      this.#isRestarting = false
      await this.#releaseLease()
    })
  }

  async #return(view: View, signal: AbortSignal): Promise<void> {
    if (await needsPassphrase(this.#node.paths)) return this.#returnByHand(view)
    if (!(await this.#takeLease(view, signal))) return
    const { hook } = this.#config
    this.#announce('going back from the release on trial', this.running.version)
    // On an appliance the record stays, so that the release is still on trial if the machine starts it again.
    if (hook === undefined) await this.#change({ trial: undefined })
    else await runHook(hook, 'rollback')
    this.#isRestarting = true
    if (hook === undefined) this.#restart()
  }

  /** The key was sealed during the trial. This process stays on trial, and the next start runs the earlier program. */
  async #returnByHand(view: View): Promise<void> {
    const [{ root }, { hook }] = [this.#node.paths, this.#config]
    if (hook === undefined && (await readLaunchState(root)).trial !== undefined)
      await changeLaunchState(root, { trial: undefined })
    await this.#note(view, hook === undefined ? RESTART_BY_HAND : `${RESTART_BY_HAND} with \`${hook} rollback\``)
  }

  async #keep(): Promise<void> {
    const { cid, version: kept, isImage, formats } = this.#launch.trial!
    const { hook } = this.#config
    if (hook !== undefined) await runHook(hook, 'confirm')
    await this.#change({
      trial: undefined,
      abandoned: undefined,
      current: isImage ? undefined : { cid, version: kept },
    })
    tellLauncher('kept')
    await this.#health.stop()
    this.#announce('the release is confirmed', kept)
    // A node whose data are half migrated must not go on. Its next start migrates again.
    await endTrial().catch(this.#node.fatal)
    // Peers learn which version of the chain a node knows only when they admit it.
    const { libp2p } = this.#node.network
    if (formats['chain'] !== ownFormats()['chain'])
      await Promise.allSettled(libp2p.getPeers().map((peer) => libp2p.hangUp(peer)))
    // An earlier program stays until the next update, because verbs may still run from it.
    if (isImage) await this.#prune()
  }

  async #prune(): Promise<void> {
    const kept = (): (string | undefined)[] => {
      const { rollout } = this.#board.view()
      const { current, trial } = this.#launch
      // A member that sleeps stages the release after its confirmation, and must not unpack it twice.
      const isOver = rollout?.state === 'confirmed' && !isOlder(this.running.version, rollout.version)
      return [current?.cid, trial?.cid, isOver ? undefined : rollout?.cid]
    }
    await this.releases
      .prune(kept)
      .catch((error: unknown) => this.#log.warn('an earlier release was not removed', { reason: messageOf(error) }))
  }

  /** Nobody's quorum depends on a node outside the consensus of a cell, or on one that sleeps. */
  async #takeLease(view: View, signal: AbortSignal): Promise<boolean> {
    if (this.#node.cellState === undefined || sleeps(this.#node.cellState.tree, this.#self().peerId)) return true
    const question = { peer: this.#self().peerId, allowPause: view.rollout?.allowPause ?? true, dryRun: false }
    const { isStable, missing } = await (await this.#node.load(stable)).askToStop(question, signal)
    if (!isStable) await this.#note(view, missing.map(({ message }) => message).join('; '))
    return isStable
  }

  async #releaseLease(): Promise<void> {
    if (this.#node.cellState !== undefined) await (await this.#node.load(stable)).release(this.#self().peerId)
  }

  #restart(): void {
    thisProcess.wantsRestart = true
    // Whoever asks the process to end meanwhile does not want it back.
    for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect'])
      process.once(event, () => (thisProcess.wantsRestart = false))
    this.#node.stop()
  }

  /** Tells the cell why this node waits. */
  async #note({ rollout, members }: View, note: string): Promise<void> {
    const own = members.find(({ peerId }) => peerId === this.#self().peerId)
    if (rollout === undefined || own === undefined || performance.now() - this.#notedAt < NOTE_EVERY_MS) return
    this.#notedAt = performance.now()
    this.#log.info('the update waits', { reason: note })
    if (own.note === null || !note.startsWith(own.note)) await this.#report(rollout.id, own.step, note)
  }

  #report(id: number, step: Step, note?: string): Promise<void> {
    if (step === 'failed') this.#log.warn('the update has failed on this node', { reason: note })
    return this.#board.change((view) => report(view, this.#self(), { id, step, ...(note !== undefined && { note }) }))
  }

  #announce(what: string, release: string): void {
    this.#log.info(what, { version: release })
    this.#node.events.publish('update', { what, version: release })
  }

  async #change(changes: LaunchState): Promise<void> {
    this.#launch = await changeLaunchState(this.#node.paths.root, changes)
  }

  #turn(): number {
    return this.#board.view().members.findIndex(({ peerId }) => peerId === this.#node.membership.self.peerId)
  }

  #self(): Self {
    const { membership, clock } = this.#node
    const { isSettled } = this.#health
    return {
      peerId: membership.self.peerId,
      version: this.running.version,
      trial: this.#launch.trial?.cid,
      isSettled,
      now: clock.now(),
    }
  }
}
