import { pinOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { joinAudiences } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { shares } from '../../../mesh/shares/index.ts'
import { claimsOn } from '../claims/claims-on.ts'
import { holds, releaseOf } from '../copies/hosted.ts'
import { grantsOn } from './grants.ts'
import type { OutsideReport } from './mark-commands.ts'
import { isPublicPin, outsideMarkOf } from './public-marks.ts'
import type { PinCopy, PinDocument, PinStatusDocument } from '../schemas.ts'

type Node = Pick<NodeContext, 'cellState' | 'membership'>

export function markedPin<D extends { cid: string }>({ cellState }: Node, pin: D): D {
  if (cellState === undefined) return pin
  const { tree } = cellState
  const grants = shares.use(tree).keys === 0 ? [] : grantsOn(tree, pinOf(tree, pin.cid))
  const share = joinAudiences(
    ...grants.flatMap(({ reason, audience }) => (reason === 'pin' || reason === 'name' ? [audience] : [])),
  )
  const released = holds.use(tree).keys === 0 ? undefined : findRelease(tree, pin.cid)
  return {
    ...pin,
    ...(isPublicPin(tree, pin.cid) && { public: true }),
    ...(share.length > 0 && { share }),
    ...(released && { released }),
  }
}

/** Returns the release that ends last, unless something else keeps the pin too. */
function findRelease(tree: Tree, cid: string): PinDocument['released'] {
  const pin = pinOf(tree, cid)
  const releases = (pin === undefined ? [] : claimsOn(tree, pin)).map(({ by }) => releaseOf(tree, cid, by))
  return releases.every((one) => one !== undefined)
    ? releases.sort((a, b) => (a.until < b.until ? 1 : -1))[0]
    : undefined
}

/** Adds what the fetching node has reported about its sources. A failure there is why the copies are missing. */
export function markedStatus(node: Node, status: PinStatusDocument): PinStatusDocument {
  const mark = node.cellState && outsideMarkOf(node.cellState.tree, status.cid)
  if (mark === undefined) return markedPin(node, status)
  const { state = 'fetching', sources = [], withheld = null } = mark.report ?? {}
  const by = node.membership.member(mark.by)?.name ?? mark.by
  const failure = mark.report && failureOf(mark.report)
  const copies = status.copies.map((copy) =>
    failure && /^pin(ning|_queued|_error)$/.test(copy.status) ? { ...copy, ...failure } : copy,
  )
  return { ...markedPin(node, status), copies, outside: { state, by, sources, withheld } }
}

function failureOf({ state, error, sources }: OutsideReport): Partial<PinCopy> | undefined {
  if (state === 'failed' && error !== null) {
    const code = error.code.endsWith('_TOO_LARGE') ? 'too_large' : 'invalid'
    return { status: 'pin_error', reason: { code, message: error.message } }
  }
  const failures = sources.flatMap((one) => (one.error === null ? [] : [`${one.source}: ${one.error}`]))
  const message = error?.message ?? failures.join('; ')
  if (state !== 'retrying' || message === '') return undefined
  return { reason: { code: error?.code === 'E_QUOTA' ? 'quota' : 'no_providers', message } }
}
