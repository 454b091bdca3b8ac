import { featureMapKeys } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { needsRestartByHand } from '../../../../protocols/shared/released-texts.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isOnTrial } from '../../../base/host/trial.ts'
import { isOwnerOnSocket, serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { Task } from '../../../base/host/task.ts'
import { applyRelease, type Updates } from './apply.ts'
import { openBoard } from './board.ts'
import type { UpdateConfig } from './config.ts'
import { Driver } from './driver.ts'
import { expiryFindings } from './expiry.ts'
import { Follower } from './follow.ts'
import { failTrial, readLaunchState, type LaunchState } from './launch-state.ts'
import { confirmsAt, rollBack, stateOf, STATES } from './rollout.ts'
import { followRoot } from './rotation.ts'
import { applyUpdate, rollBackUpdate, showUpdate, trustRoot, type UpdateDocument } from './routes.ts'
import { membersWhere, type UpdateStatus } from './update-status.ts'
import { Trust } from './trust.ts'
import { isOlder } from './versions.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { takeProof } from './local-proof.ts'

const STEP_MS = 1000
const FOLLOW_MS = 5000
/** A change of these may change whose turn it is. */
const WATCHED_KEYS = [featureMapKeys('update'), 'member/']

export async function create(node: NodeContext, config: UpdateConfig): Promise<RunningFeature> {
  const board = await openBoard(node)
  const { root } = node.paths
  const driver = new Driver(node, config, board, await launchStateOf(root), await Trust.open(root, config))
  const updates = { node, board, driver }
  const follower = new Follower(updates, config.follow)
  const driving = stepping(node, 'drive the update', STEP_MS, (signal) => driver.step(signal))
  // Outside a cell's consensus, nothing else tells the driver that the follower has begun a rollout.
  const loops = [
    driving,
    stepping(node, 'follow releases', FOLLOW_MS, (signal) => follower.step(signal).finally(() => driving.wake())),
    stepping(node, 'follow the root of trust', FOLLOW_MS, (signal) => followRoot(updates, signal).then(() => false)),
  ]
  const wake = (): void => loops.forEach((loop) => loop.wake())
  const subscriptions: (() => void)[] = []
  addMetrics(updates)
  return {
    async start() {
      driver.start()
      const onKeys = (keys: readonly string[]): void => {
        if (keys.some((key) => WATCHED_KEYS.some((prefix) => key.startsWith(prefix)))) wake()
      }
      if (node.cellState !== undefined) subscriptions.push(node.cellState.subscribe(onKeys, wake))
      if (config.follow !== undefined) subscriptions.push(node.chain.onFinal(() => follower.onEpoch(wake)))
      for (const loop of loops) loop.start()
    },
    async stop() {
      for (const unsubscribe of subscriptions.splice(0)) unsubscribe()
      await Promise.all([...loops.map((loop) => loop.stop()), driver.stop()])
    },
    handlers: handlersOf(updates, () => documentOf(updates, config, follower), wake),
    answers: {
      async *update() {
        yield follower.standing()
      },
    },
    status: () => {
      const { rollout, members } = board.view()
      if (rollout === undefined || (rollout.state === 'confirmed' && !driver.running.isOnTrial)) return []
      const passed = members.filter(({ step }) => step === 'passed' || step === 'done').length
      return [
        { label: 'update', text: `${rollout.version} ${stateOf(board.view())}, on ${passed} of ${members.length}` },
      ]
    },
    checks: async () => [
      ...checksOf(updates, follower),
      ...expiryFindings(board.view(), await driver.trust.newest(), driver.running.version, node.clock.latest()),
    ],
  }
}

/** Runs a step when it is woken, and again after each pause while the step returns true. */
function stepping(
  node: NodeContext,
  name: string,
  everyMs: number,
  step: (signal: AbortSignal) => Promise<boolean>,
): Task {
  let isNeeded = false
  const run = async (signal: AbortSignal) => (isNeeded = await step(signal))
  return new Task(
    { name, everyMs, maxRetryMs: 10_000, isPunctual: true, run, isNeeded: () => isNeeded },
    node.scheduler,
  )
}

/** A program that embeds a node starts it without the launcher, so it is not the release that was to be tried. */
async function launchStateOf(root: string): Promise<LaunchState> {
  const state = await readLaunchState(root)
  return state.trial === undefined || isOnTrial() ? state : failTrial(root, state.trial, 'another program was started')
}

function handlersOf(updates: Updates, document: () => Promise<UpdateDocument>, wake: () => void): Handler[] {
  const after = async (change: Promise<void>): Promise<UpdateDocument> => change.then(wake).then(document)
  return [
    serve(showUpdate, document),
    serve(trustRoot, (call) => trust(updates, call).finally(wake)),
    serve(applyUpdate, ({ params: { cid, allowPause, readyWithinSeconds, trialSeconds }, asker }) =>
      after(
        applyRelease(updates, { path: cid, allowPause, readyWithinS: readyWithinSeconds, trialS: trialSeconds }, asker),
      ),
    ),
    serve(rollBackUpdate, () => after(updates.board.change(rollBack))),
  ]
}

async function trust({ node, board, driver }: Updates, call: Call<{ root: string }>) {
  const isProven = async () => call.caller === OWNER && takeProof(node.paths.root, call.params.root)
  if (!driver.trust.isRemote && !isOwnerOnSocket(call) && !(await isProven()))
    throw new CodedError('E_UPDATE_REMOTE', 'a root of trust is chosen only on the node’s machine', {
      hint: 'run the command on the node’s machine without --api, or set update.remote_trust there',
    })
  const { root, anchor } = (await import('./root.ts')).readRoot(call.params.root)
  if (root.isExpired(new Date(node.clock.latest())))
    throw new CodedError('E_UPDATE_ROOT', `the root of trust expired at ${root.expires}`, {
      hint: 'ask whoever makes your releases for the current root.json',
    })
  const { members } = await board.read()
  await driver.trust.choose(anchor, call.params.root)
  await board.change((view) => (view.root?.digest === anchor.digest ? {} : { root: anchor }))
  const lacksIt = (answer: UpdateStatus | undefined): boolean =>
    answer?.root !== anchor.digest && answer?.wouldAdopt !== true
  const others = await membersWhere(node, members, lacksIt, call.signal)
  const { keyIDs = [], threshold = 0 } = root.roles['targets'] ?? {}
  return { ...anchor, keys: keyIDs.length, threshold, expires: root.expires, others }
}

async function documentOf(
  { board, driver }: Updates,
  config: UpdateConfig,
  follower: Follower,
): Promise<UpdateDocument> {
  const obstacle = await driver.obstacle()
  const newestRoot = (await driver.trust.newest()) ?? null
  const view = board.view()
  const [{ rollout, members }, root] = [view, driver.trust.own]
  const at = confirmsAt(view)
  return {
    revision: view.revision,
    running: driver.running,
    root: root === undefined ? null : { digest: root.digest, version: root.version },
    newestRoot,
    obstacle: obstacle === undefined ? null : `${obstacle.message}: ${obstacle.hint}`,
    image: config.image ?? null,
    follow: config.follow === undefined ? null : { resolution: config.follow, note: follower.note },
    rollout:
      rollout === undefined
        ? null
        : {
            cid: rollout.cid,
            version: rollout.version,
            expires: rollout.expiresMs === undefined ? null : new Date(rollout.expiresMs).toISOString(),
            state: stateOf(view)!,
            reason: rollout.reason,
            confirmsAt: at === undefined || at === 0 ? null : new Date(at).toISOString(),
            members: members.map(({ peerId, name, step, note, sleeps }) => ({
              peerId,
              name,
              step,
              note,
              ...(sleeps && { sleeps }),
            })),
          },
  }
}

function checksOf({ node, board, driver }: Updates, follower: Follower): Finding[] {
  const { root, rollout, confirmed, members } = board.view()
  const [own, { version }] = [driver.trust.own, driver.running]
  const finding = (message: string, remedy: string, kind = warning): Finding[] => [kind('update', message, remedy)]
  if (rollout?.state === 'halted')
    return finding(
      `the update to ${rollout.version} has halted: ${rollout.reason}`,
      `run ${kairos('update rollback')}, or apply it again`,
      bad,
    )
  const { note } = members.find(({ peerId }) => peerId === node.membership.self.peerId) ?? {}
  if (needsRestartByHand(note)) return finding(`this node still runs ${version}: ${note}`, 'restart the node by hand')
  if (root !== undefined && own?.digest !== root.digest)
    return finding(
      'this node lacks the root of trust that was chosen last in its cell',
      `run ${kairos('update trust root.json')} here`,
    )
  if (confirmed !== undefined && isOlder(version, confirmed.version))
    return finding(
      `this node runs ${version}, but its cell runs ${confirmed.version}`,
      `run ${kairos(`update apply ${confirmed.cid}`)}`,
    )
  if (follower.note !== null)
    return finding(
      `the release of the resolution is not installed: ${follower.note}`,
      `see ${kairos('query update --all')}`,
    )
  return root === undefined ? [] : [good('update', `version ${version}, with a root of trust`)]
}

function addMetrics({ node: { metrics }, board, driver }: Updates): void {
  const trial = metrics.gauge('kairos_update_trials_count', 'Releases that run on trial on this node: 0 or 1')
  const state = metrics.gauge('kairos_update_rollouts_count', '1 for the state of the latest update', ['state'])
  metrics.beforeScrape(() => {
    trial.set(Number(driver.running.isOnTrial))
    const now = stateOf(board.view())
    for (const name of STATES) state.set({ state: name }, Number(name === now))
  })
}
