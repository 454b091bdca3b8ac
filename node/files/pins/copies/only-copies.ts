import { seats } from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { shellWord, someOf } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { EPOCH_PIN_NAME } from '../marks/marks.ts'
import type { PinStatusDocument } from '../schemas.ts'
import type { PinOperations } from '../types.ts'

const MAX_FOUND = 100
/** The other holders of a new pin get this many seconds to finish their copies. */
const PATIENCE_S = 3

/** @throws {CodedError} E_MEMBER_ONLY_COPY unless other members confirm a copy of each pin that this one may hold */
export async function requireOtherCopies(node: NodeContext, peerId: string, signal: AbortSignal): Promise<void> {
  const { cellState, operations, membership } = node
  const seated = cellState === undefined ? [] : seats(cellState.tree)
  // The cell refuses to remove its last member for a better reason.
  if (seated.length < 2 || !seated.some((seat) => seat.peerId === peerId)) return
  let found = await findOnlyCopies(operations.pins, peerId, signal)
  for (let waited = 0; waited < PATIENCE_S && found.length > 0; waited++) {
    await sleep(1000, signal)
    found = await findOnlyCopies(operations.pins, peerId, signal)
  }
  if (found.length === 0) return
  const member = found[0]!.copies.find((copy) => copy.peerId === peerId)?.name ?? membership.member(peerId)?.name
  const pins = someOf(found.map(({ name, fileName, cid }) => name || fileName || cid))
  const word = shellWord(member ?? peerId)
  throw new CodedError('E_MEMBER_ONLY_COPY', `no member but ${word} has confirmed a copy of ${pins}`, {
    hint:
      `start ${word} and the other holders, run \`kairos member drain ${word}\`, and remove it when its copies have ` +
      'moved; if the machine is lost for good, give --lost',
  })
}

async function findOnlyCopies(pins: PinOperations, peerId: string, signal: AbortSignal): Promise<PinStatusDocument[]> {
  const found: PinStatusDocument[] = []
  for (let after: string | null | undefined; after !== null && found.length < MAX_FOUND;) {
    const page = { limit: 1000, local: false, ...(after !== undefined && { after }) }
    const { statuses, next } = await pins.statuses({ allocatedTo: peerId, withMemory: true }, page, signal)
    found.push(...statuses.filter((status) => dependsOn(status, peerId)))
    after = next
  }
  return found
}

/** Every full node has the epochs in its chain. A member that does not answer may have a whole copy. */
function dependsOn({ name, copies }: PinStatusDocument, peerId: string): boolean {
  if (EPOCH_PIN_NAME.test(name) || copies.some((copy) => copy.peerId !== peerId && copy.status === 'pinned'))
    return false
  return copies.some((copy) => copy.peerId === peerId && ['pinned', 'cluster_error', 'remote'].includes(copy.status))
}
