import merge from 'it-merge'
import { pinOf } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { LinkedAbort } from '../../../protocols/shared/linked-abort.ts'
import { Semaphores } from '../../../protocols/shared/semaphore.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import { serve } from '../../base/http/serve.ts'
import { streamCell, streamNode } from '../../mesh/calls/index.ts'
import { claimsOn, pinHosting, type PinStatusDocument } from '../pins/index.ts'
import { checkOf, checkOwnCopy } from './own-copy.ts'
import { verifyHostedCopies, verifyOwnCopy } from './peer-routes.ts'
import { verifyCopies, type CopyCheck } from './routes.ts'

/** A host is trusted with the results of so many of its nodes. */
const MAX_HOSTED_COPIES = 64

type Checks = AsyncIterable<CopyCheck>

export function create(node: NodeContext): RunningFeature {
  // A check reads a whole copy from the disk, so each tenant has one at a time.
  const tenants = new Semaphores(1)
  return {
    handlers: [
      serve(verifyCopies, ({ params, asker }) => checkAll(node, params.path, asker)),
      servePeer(verifyOwnCopy, ({ params, signal }) => checkOwnCopy(node, params.cid, signal)),
      servePeer(verifyHostedCopies, async function* ({ params: { cid }, signal, asker }, { cell }) {
        await requireKeptFor(node, cid, cell)
        const leave = await tenants.take(cell, signal)
        try {
          const status = await node.operations.pins.status(cid, { local: false }, asker)
          yield* merged((until) => checksInCell(node, status, until), signal)
        } finally {
          leave()
        }
      }),
    ],
  }
}

/** The refusal is the same whether or not this cell has the content for somebody else. */
async function requireKeptFor({ cellState, membership }: NodeContext, cid: string, tenant: string): Promise<void> {
  await cellState?.read()
  const pin = cellState && pinOf(cellState.tree, cid)
  if (pin !== undefined && claimsOn(cellState!.tree, pin).some(({ by }) => by === `host:${tenant}`)) return
  throw new CodedError('E_PIN_UNKNOWN', `${membership.self.cell} keeps no copy of this content for ${tenant}`)
}

async function* checkAll(node: NodeContext, path: string, asker: Asker): Checks {
  const status = await node.operations.pins.status(path, { local: false }, asker)
  const atHosts = (until: AbortSignal): Checks[] =>
    (status.hosts ?? []).map(({ host }) => checkAtHost(node, status.cid, host, until))
  yield* merged((until) => [...checksInCell(node, status, until), ...atHosts(until)], asker.signal)
}

function checksInCell(node: NodeContext, { cid, copies }: PinStatusDocument, signal: AbortSignal): Checks[] {
  const { self } = node.membership
  if (copies.length === 0)
    return [answered(async function* () {}, checkOf(self.cell, '', 'incomplete', 'no member holds it'))]
  return copies.map(({ peerId, name }) =>
    answered(
      () =>
        peerId === self.peerId
          ? checkOwnCopy(node, cid, signal)
          : streamNode(node, peerId, verifyOwnCopy, { cid }, { signal }),
      checkOf(self.cell, name, 'unchecked', 'it ended its check without a result'),
    ),
  )
}

async function* checkAtHost(node: NodeContext, cid: string, host: string, signal: AbortSignal): Checks {
  const hosting = await node.load(pinHosting)
  // A look sends a host the copy again if it has dropped it, and brings the status of the pin up to date.
  const look = (): Promise<void> => hosting.look(cid, host, signal).catch(() => undefined)
  async function* ask(): Checks {
    let results = 0
    for await (const row of streamCell(node, verifyHostedCopies, { cid }, { cell: host, signal })) {
      if (row.state !== 'checking' && ++results > MAX_HOSTED_COPIES) return
      yield { ...row, cell: host }
    }
  }
  await look()
  yield* answered(ask, checkOf(host, '', 'unchecked', 'it ended its check without a result'))
  await look()
}

/** Turns a failure into a result, so that one holder cannot end the checks of the others, or pass by silence. */
async function* answered(ask: () => Checks, silent: CopyCheck): Checks {
  const [open, { cell, node }] = [new Set<string>(), silent]
  let isAnswered = false
  try {
    for await (const row of ask()) {
      if (row.state === 'checking' && open.size < MAX_HOSTED_COPIES) open.add(row.node)
      if (row.state !== 'checking') open.delete(row.node)
      isAnswered ||= row.state !== 'checking'
      yield row
    }
    if (!isAnswered || open.size > 0) yield silent
  } catch (error) {
    yield checkOf(cell, node, codeOf(error) === 'E_PIN_UNKNOWN' ? 'incomplete' : 'unchecked', messageOf(error))
  }
}

/** Runs all checks at once, and yields their rows as they come. */
async function* merged(begin: (signal: AbortSignal) => Checks[], signal: AbortSignal): Checks {
  const ended = new LinkedAbort(signal)
  try {
    yield* merge(...begin(ended.signal))
    signal.throwIfAborted()
  } finally {
    ended.abort(new CodedError('E_ABORTED', 'the check has ended'))
    ended.unlink()
  }
}
