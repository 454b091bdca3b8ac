// The side of the full node that removes another node, or leaves.
import { peerIdFromString } from '@libp2p/peer-id'
import { rosterEntry } from '../../../consensus/cell-state/index.ts'
import {
  command,
  fromElsewhere,
  joinAdvice,
  onNodes,
  phrase,
  suggest,
  toAdvice,
} from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { printable } from '../../base/cli/text.ts'
import type { Going, Loss } from '../../base/host/departure.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callNode } from '../calls/index.ts'
import { namesOf, originOf, type Clearance, type Terms } from '../cell/index.ts'
import { askFeatures, handInAll, listUnknown } from './losses.ts'
import { handIn, stay } from './peer-routes.ts'

const DIAL_MS = 5000
/** The node goes on by itself some time after its answer, so it is asked again if that is older than this. */
const FRESH_MS = 30_000
/** A node that is removed as lost may be in the wrong hands, and must not hold its removal up for longer. */
const LOST_MS = 120_000
const MAX_NAMED = 6

interface Answer {
  losses: Loss[]
  isRunning: boolean
}

/** @see DepartureGuard.clear */
export async function clear(node: NodeContext, peerId: string, { isLost, signal: asked }: Terms): Promise<Clearance> {
  const member = isLost && peerId !== node.membership.self.peerId ? node.membership.recall(peerId) : undefined
  // Nothing that an unconfirmed node says may be believed.
  if (member !== undefined && node.membership.isHeldBack(member))
    return {
      givenUp: [printable(`${member.name} is not confirmed, so it was not asked for its data`)],
      cancel: async () => {},
    }
  const signal = member === undefined ? asked : anySignal([asked, AbortSignal.timeout(LOST_MS)])
  const going = { signal, ifStays: new AsyncDisposableStack() }
  const cancel = (): Promise<void> => going.ifStays.disposeAsync()
  try {
    const first = await ask(node, peerId, going)
    const [{ isRunning }, askedAt] = [first, performance.now()]
    // Nothing can be saved from a machine that is gone, and a recovery must not wait for a look at every pin.
    const inCell =
      isLost && !isRunning
        ? []
        : await askFeatures(({ takeOver }) => takeOver?.(node, peerId, { ...going, isRunning }), signal)
    const last = isRunning && performance.now() - askedAt > FRESH_MS ? await ask(node, peerId, going) : first
    const losses = [...inCell, ...last.losses]
    if (losses.length > 0 && !isLost) throw refusalOf(node, peerId, losses)
    return { givenUp: losses.map(({ message }) => printable(message)), cancel }
  } catch (error) {
    if (signal.aborted && !asked.aborted)
      return { givenUp: [printable(`${member!.name} has not handed in all its data within two minutes`)], cancel }
    await cancel()
    throw error
  }
}

/** @see DepartureGuard.foresee */
export async function foresee(node: NodeContext, peerId: string, { isLost, signal }: Terms): Promise<string[]> {
  const isRunning = await node.network.libp2p
    .dial(peerIdFromString(peerId), { signal: anySignal([signal, AbortSignal.timeout(DIAL_MS)]) })
    .then(Boolean, () => false)
  const going = { signal, ifStays: new AsyncDisposableStack(), isRunning: false }
  const inCell = await askFeatures(({ takeOver }) => takeOver?.(node, peerId, going), signal)
  const losses = [...inCell, ...(isRunning ? [] : suspect(node, peerId, false))]
  // A node that runs may still save its data.
  if (losses.length > 0 && !isLost && !isRunning) throw refusalOf(node, peerId, losses)
  return losses.map(({ message }) => printable(message))
}

async function ask(node: NodeContext, peerId: string, going: Required<Going>): Promise<Answer> {
  if (peerId === node.membership.self.peerId) return { losses: await handInAll(node, going), isRunning: true }
  const { signal, ifStays } = going
  try {
    const losses = await callNode(node, peerId, handIn, {}, { signal, openMs: DIAL_MS })
    ifStays.defer(async () => {
      await callNode(node, peerId, stay, {}, { signal: AbortSignal.timeout(DIAL_MS) }).catch(() => undefined)
    })
    const place = onNodes(namesOf(node)(peerId))
    const told = losses.map((loss) => ({ ...loss, remedy: fromElsewhere(loss.remedy.replaceAll('`', '"'), place) }))
    return { losses: told, isRunning: true }
  } catch (error) {
    signal.throwIfAborted()
    const isOutdated = codeOf(error) === 'E_MEMBER_OUTDATED'
    return { losses: suspect(node, peerId, isOutdated), isRunning: isOutdated }
  }
}

/** Silence is no evidence, so only its certificate can show that a node has nothing. */
function suspect(node: NodeContext, peerId: string, isOutdated: boolean): Loss[] {
  const { membership, cellState } = node
  const member = membership.recall(peerId)
  const role = member?.role ?? rosterEntry(cellState!.tree, originOf(membership), peerId)?.role ?? 'full'
  const unknown = listUnknown(role, member?.allow)
  if (unknown.length === 0) return []
  const name = namesOf(node)(peerId)
  const list = new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(unknown)
  const why = isOutdated ? 'runs an earlier release, which cannot say' : 'does not answer, so this node cannot know'
  return [
    {
      message: `${name} ${why} whether it has ${list}`,
      remedy: `${isOutdated ? 'upgrade' : 'start'} ${name}, and repeat the command`,
    },
  ]
}

function refusalOf(node: NodeContext, peerId: string, losses: readonly Loss[]): CodedError {
  const named = losses.slice(0, MAX_NAMED)
  const more = losses.length > named.length ? `; and ${losses.length - named.length} more` : ''
  const message = printable(named.map((loss) => loss.message).join('; ') + more)
  const byText = new Map(named.map(({ remedy }) => toAdvice(remedy)).map((one) => [one.text, one]))
  const { text, actions } = joinAdvice([...byText.values()], '; ')
  const remedies = phrase(printable(text), ...actions.map((one) => ({ ...one, isMention: true as const })))
  if (peerId === node.membership.self.peerId)
    return new CodedError(named[0]!.code ?? 'E_MEMBER_ONLY_COPY', message, {
      hint: suggest`${remedies}. To give that data up, run ${command('leave', ['--lost'], { if: 'content-lost' })}`,
    })
  const force = command('member rm', [namesOf(node)(peerId), '--lost'], { if: 'lost' })
  return new CodedError('E_MEMBER_ONLY_COPY', message, {
    hint: suggest`${remedies}. If the machine is gone for good, or to give that data up, run ${force}`,
  })
}
