import { CID } from 'multiformats/cid'
import { isPending } from '../../../consensus/chain/governance.ts'
import type { FinalEpoch, MeshState, Motion } from '../../../consensus/chain/types.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { EventLog } from '../../base/host/events.ts'
import { describeFailed, listFailed } from './motions/rows.ts'
import { reportCount } from './reports/summary-rows.ts'
import type { FailedMotion } from './schemas.ts'
import type { ChainService } from './types.ts'
import { describeSensors, describeTGlobal } from './reports/verdict-rows.ts'

/** 2³⁰: T of an epoch is in Q1.30. */
const ONE = 2 ** 30
const MAX_FAILED = 10

export type MotionChange = 'opened' | 'voted' | 'carried' | 'holds' | 'closed'
type Watched = Pick<ChainService, 'state' | 'onFinal' | 'epoch'>

/** Publishes events for final epochs, equivocations and motions. @returns a function that lists the last failed motions */
export function publishChainEvents(chain: Watched, events: Pick<EventLog, 'publish'>): () => FailedMotion[] {
  let last = chain.state
  const failed = listFailed(last).slice(0, MAX_FAILED)
  chain.onFinal((final, state) => {
    events.publish('epoch', epochOf(final, state))
    for (const { change, id } of motionChanges(last, state)) {
      const motion = change === 'closed' && byId([...last.motions, ...state.motions]).get(id)
      const end = motion && describeFailed(motion, state, final.block.governance)
      if (end && failed.unshift(end) > MAX_FAILED) failed.pop()
      events.publish('motion', { height: state.height, change, id, ...end })
    }
    last = state
    if (final.block.evidence.length > 0) void publishEvidence(chain, events, state.height)
  })
  return () => [...failed]
}

export type EpochEvent = ReturnType<typeof epochOf>

function epochOf({ block, certificate }: FinalEpoch, { height, head }: MeshState) {
  const { header } = block
  const { t, collapsed } = describeSensors(header)
  return {
    height,
    cid: CID.decode(head).toString(),
    time: header.time,
    round: certificate.round,
    reports: reportCount(block),
    tGlobal: describeTGlobal(header),
    t,
    collapsed,
    ...(header.reference && { reference: header.reference.used }),
    ...(header.frequency && { frequencyHz: header.frequency.hz }),
    ...(header.dissent && { dissenters: header.dissent.named.map(({ key }) => peerIdOf(key)) }),
    ...(header.clocks && { clocks: { tGlobal: header.clocks.t / ONE, isLocked: header.clocks.locked } }),
  }
}

/** No event is published if the epoch can no longer be read. */
async function publishEvidence(chain: Watched, events: Pick<EventLog, 'publish'>, height: number): Promise<void> {
  const epoch = await chain.epoch(height).catch(() => undefined)
  for (const row of epoch?.evidenceRows ?? []) {
    events.publish('equivocation', { peerId: row.key, kind: row.kind, height: row.height, epoch: height })
  }
}

export function* motionChanges(before: MeshState, now: MeshState): Generator<{ change: MotionChange; id: string }> {
  const was = byId(before.motions)
  const is = byId(now.motions)
  for (const [id, motion] of is) {
    const old = was.get(id)
    if (old === undefined) yield { change: 'opened', id }
    if (old !== undefined && motion.yes.length + motion.no.length > old.yes.length + old.no.length)
      yield { change: 'voted', id }
    if (motion.carried !== undefined && old?.carried === undefined) yield { change: 'carried', id }
    // A motion stays in the state for a while after it ends, but its end is reported only once.
    const isNews = old === undefined || isPending(old, before.height)
    if (isNews && !isPending(motion, now.height)) yield { change: endOf(motion), id }
  }
  for (const [id, motion] of was) {
    if (!is.has(id) && isPending(motion, before.height)) yield { change: endOf(motion), id }
  }
}

function endOf({ carried }: Motion): MotionChange {
  return carried === undefined ? 'closed' : 'holds'
}

function byId(motions: readonly Motion[]): Map<string, Motion> {
  return new Map(motions.map((motion) => [motion.id.toHex(), motion]))
}
