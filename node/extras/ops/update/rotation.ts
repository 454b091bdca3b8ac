// Replaced keys must install nothing on any member, also if the release that has replaced them was refused.
import { CID } from 'multiformats/cid'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { MESH } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { beginPeriod, claimUntil, requireNoPrivateLink, sharingRisk } from '../../../files/pins/index.ts'
import type { Updates } from './apply.ts'

const FETCH_MS = 30_000

/** The mesh may read all that a release links to, but the signatures do not cover the files that somebody adds to it. */
export async function checkLinks(node: NodeContext, cid: string, signal: AbortSignal): Promise<void> {
  if ((await sharingRisk(node, cid, signal)) === undefined) return
  const hint = (): string => `get the release from its makers, and add it with ${kairos('add -r')}`
  await requireNoPrivateLink(node, { root: CID.parse(cid), audience: MESH, hint }, signal)
}

/** Tells the cell where to find the newest root of this node, if this release has it and the cell knows an older one. */
export async function shareRoot({ node, board, driver }: Updates, release: string, signal: AbortSignal): Promise<void> {
  const [root, chosen, cell] = [await driver.trust.newest(), driver.trust.own, node.cellState]
  if (cell === undefined || root === undefined || chosen === undefined || root.version === chosen.version) return
  const { version } = root
  const expiresMs = Date.parse(root.expires)
  const { rotation } = await board.read()
  if (rotation?.version === version && rotation.expiresMs === expiresMs) return
  const resolve = (path: string) => node.content.resolve(`${release}/${path}`, ownWork(signal))
  if ((await resolve(`metadata/${version}.root.json`).catch(() => undefined)) === undefined) return
  const cid = (await resolve('metadata')).toV1().toString()
  await checkLinks(node, cid, signal)
  const period = beginPeriod(node.clock)
  const claim = {
    by: 'update',
    name: `kairos root ${version}`,
    expires: Math.max(expiresMs, period.start + FETCH_MS),
    period,
  }
  await claimUntil({ cell, self: node.membership.self.peerId }, [cid], claim)
  await board.change(() => ({ rotation: { cid, version, expiresMs } }))
}

/** Verifies the roots that another member has shared. The shared record is not trusted; it only says where the roots are. */
export async function followRoot({ node, board, driver }: Updates, signal: AbortSignal): Promise<void> {
  const [{ rotation }, chosen] = [board.view(), driver.trust.own]
  if (rotation === undefined || chosen === undefined || rotation.expiresMs < node.clock.earliest()) return
  if (((await driver.trust.newest()) ?? chosen).version >= rotation.version) return
  const until = anySignal([signal, AbortSignal.timeout(FETCH_MS)])
  const read = (path: string) => node.content.cat(path.replace(/^metadata/, rotation.cid), {}, ownWork(until))
  await driver.releases.followRoots(read, chosen).catch((error: unknown) => {
    if (codeOf(error) !== 'E_UPDATE_RELEASE') throw error
  })
}
