import { command, onNodes, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { beginPeriod, claimUntil } from '../../../files/pins/index.ts'
import { stable } from '../maintenance/index.ts'
import type { Board } from './board.ts'
import type { Driver } from './driver.ts'
import { awakeOf, begin, type Terms } from './rollout.ts'
import { refusal } from './refusal.ts'
import { checkLinks, shareRoot } from './rotation.ts'
import { membersWhere } from './update-status.ts'
import { isOlder } from './versions.ts'
import type { Release, View } from './view.ts'

/** Members that were away, and other operators, can fetch a release until it expires, and at least this long. */
const PINNED_MS = 30 * 86_400_000

export interface Updates {
  node: NodeContext
  board: Board
  driver: Driver
}

export interface ApplyRequest extends Terms {
  /** `CID[/path]` or a name. */
  path: string
  /** Is told the signed version, also if the release is then refused. */
  onVersion?(version: string): void
  /** Is called when the release has arrived, which may have taken minutes. */
  isStillDue?(): Promise<boolean>
  /** Decides on the latest state whether the rollout is still wanted. */
  isWanted?(view: View): boolean
}

/** Verifies and unpacks a release on this node, and only then pins it and begins its rollout. */
export async function applyRelease(updates: Updates, request: ApplyRequest, asker: Asker): Promise<void> {
  const { node, board, driver } = updates
  const { path, onVersion, isStillDue, isWanted = () => true, ...given } = request
  const obstacle = await driver.obstacle()
  if (obstacle !== undefined) throw obstacle
  const view = await board.read()
  await driver.trust.require(view.root)
  await requireRoots(node, view, asker.signal)
  // A cell of one has no way to restart without a pause.
  const terms = { ...given, allowPause: given.allowPause || awakeOf(view).length === 1 }
  if (!terms.allowPause) await refusePause(node, view, asker.signal)
  const cid = (await node.content.resolve(path, asker)).toV1().toString()
  const release = await stageNewer(updates, { cid, view, terms, onVersion }, asker.signal)
  if (node.cellState !== undefined) {
    await checkLinks(node, cid, asker.signal)
    const period = beginPeriod(node.clock)
    const expires = Math.max(release.expiresMs, period.start + PINNED_MS)
    const claim = { by: 'update', name: `kairos ${release.version}`, expires, period }
    await claimUntil({ cell: node.cellState, self: node.membership.self.peerId }, [cid], claim)
  }
  if ((await isStillDue?.()) === false) return
  await board.change((latest) => (isWanted(latest) ? begin(latest, release, terms) : {}))
}

async function stageNewer(
  updates: Updates,
  { cid, view, terms, onVersion }: { cid: string; view: View; terms: Terms; onVersion: ApplyRequest['onVersion'] },
  signal: AbortSignal,
): Promise<Release & { expiresMs: number }> {
  const { node, driver } = updates
  const { running, trust } = driver
  const lacking = await membersWhere(
    node,
    view.members,
    (one) => !!one && isOlder(one.version, running.version),
    signal,
  )
  // The version that runs here can be applied again for members that lack it, also with new signatures.
  const mayRepeat = cid === running.cid || cid === view.confirmed?.cid || lacking.length > 0
  const before = ((await trust.newest()) ?? trust.own)?.version ?? 0
  let expiresMs = 0
  try {
    const version = await driver.stage(cid, view, signal, (signed, expires) => {
      expiresMs = expires
      onVersion?.(signed)
      if (isOlder(signed, running.version))
        throw refusal(`${signed} is older than the running version ${running.version}`)
      if (!isOlder(running.version, signed) && !mayRepeat)
        throw refusal(`it is not newer than the running version ${running.version}`)
      begin(view, { cid, version: signed }, terms)
    })
    return { cid, version, expiresMs }
  } catch (error) {
    const { version = 0 } = (await trust.newest()) ?? {}
    if (version <= before || !(error instanceof CodedError)) throw error
    throw new CodedError(error.code, error.message, {
      hint: `nothing was installed, but this node now trusts version ${version} of the root, and refuses the keys that it replaced`,
      cause: error,
    })
  } finally {
    await shareRoot(updates, cid, signal)
  }
}

/** A member that does not answer now halts the rollout later, if it has no root. */
async function requireRoots(node: NodeContext, view: View, signal: AbortSignal): Promise<void> {
  const names = await membersWhere(node, awakeOf(view), (answer) => answer?.root === null && !answer.wouldAdopt, signal)
  if (names.length > 0)
    throw new CodedError('E_UPDATE_UNTRUSTED', `no root of trust has been chosen on ${names.join(', ')}`, {
      hint: suggest`run ${command('update trust', ['root.json'], onNodes(...names))} there, and apply the release again`,
    })
}

/** Without this check, the rollout would wait for a lease that it can never get. */
async function refusePause(node: NodeContext, view: View, signal: AbortSignal): Promise<void> {
  const stability = await node.load(stable)
  for (const { peerId: peer } of awakeOf(view)) {
    const { missing } = await stability.askToStop({ peer, allowPause: false, dryRun: true }, signal)
    // The chain may need a member only until the others have caught up.
    const pause = missing.find(({ check, isPause }) => check !== 'chain' && isPause)
    if (pause !== undefined)
      throw new CodedError('E_NOT_STABLE', `the update cannot restart every member: ${pause.message}`)
  }
}
