// The old member's side of a replacement.
import {
  MAX_NOTE_CHARS,
  mayReturn,
  requestOf,
  rightsBeyond,
  successorUpdate,
  type Replacement,
} from '../../../../consensus/cell-state/index.ts'
import { toAdvice } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Loss } from '../../../base/host/departure.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import { folders } from '../../files/folders/index.ts'
import { namesOf } from '../../../mesh/cell/index.ts'
import { handInAll } from '../../../mesh/departures/index.ts'
import { readings } from '../../sensing/readings/index.ts'
import { signals } from '../../../sensing/signals/index.ts'
import { agreementAdvice } from './text.ts'

type Change = Partial<Pick<Replacement, 'served' | 'obstacle' | 'acceptsLoss'>> & { isAgreed?: true; isClosed?: true }

const CONSENT = 'consent'
const storeOf = (node: NodeContext) => node.store('replace')

function update(node: NodeContext, nonce: Replacement['nonce'], change: Change) {
  return node.cellState!.submit(requestOf(successorUpdate, { old: node.membership.self.peerId, nonce, change }))
}

/** Any full node can write to the agreed state, so this node gives away keys only on the word of its own disk. */
export function noteConsent(node: NodeContext, nonce: Replacement['nonce']): Promise<void> {
  return storeOf(node).put(CONSENT, nonce)
}

export async function hasConsented(node: NodeContext, nonce: Uint8Array): Promise<boolean> {
  const noted = await storeOf(node).get(CONSENT)
  return noted !== undefined && Buffer.compare(noted, nonce) === 0
}

export async function exportSignals(node: NodeContext): Promise<Map<string, Uint8Array>> {
  return (await hasStoredState(node, 'signals')) ? (await node.load(signals)).exportAll() : new Map()
}

export async function consent(node: NodeContext, nonce: Replacement['nonce']): Promise<void> {
  await update(node, nonce, { isAgreed: true })
  await noteConsent(node, nonce)
}

/** Serves the successor's latest request. Call it again and again, because sensors are read until the revocation. */
export async function handOver(node: NodeContext, record: Replacement, signal: AbortSignal): Promise<void> {
  const { successor, nonce, asked, served, isClosed } = record
  // The operator has accepted the loss of a dead machine, not that of one which is off when its successor starts.
  if (mayReturn(record)) await update(node, nonce, { acceptsLoss: false })
  if (successor === undefined) return
  try {
    if (served < asked) {
      await handOverKeys(node, successor, nonce, signal)
      requireNone(await handInAll(node, { signal }))
    }
    // The first request comes long before the revocation.
    if (asked > 1 && !isClosed) await update(node, nonce, { isClosed: true })
    if (asked > 1) requireNone((await node.ifRunning(readings)?.handInAll({ signal })) ?? [])
  } catch (error) {
    const obstacle = messageOf(error).slice(0, MAX_NOTE_CHARS).toWellFormed()
    if (!signal.aborted && obstacle !== record.obstacle) await update(node, nonce, { obstacle })
    throw error
  }
  if (served < asked) await update(node, nonce, { served: asked, obstacle: '' })
}

/** The successor sees only the start of one text, so the way out comes first. */
function requireNone([loss]: readonly Loss[]): void {
  if (loss !== undefined) throw new CodedError('E_REPLACEMENT_LOSS', `${toAdvice(loss.remedy).text} (${loss.message})`)
}

async function handOverKeys(node: NodeContext, successor: string, nonce: Uint8Array, signal: AbortSignal) {
  const { peerId } = node.membership.self
  const isAgreed = await hasConsented(node, nonce)
  const requireConsent = (): void => {
    if (!isAgreed) throw new CodedError('E_FORBIDDEN', agreementAdvice(namesOf(node)(peerId)))
  }
  if (rightsBeyond(node.cellState!.tree, peerId, successor).length > 0) requireConsent()
  await (await node.load(folders)).handOver(successor, requireConsent, signal)
}
