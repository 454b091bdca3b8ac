import {
  replacements,
  requestOf,
  successorEnd,
  successorIn,
  type Replacement,
} from '../../../../consensus/cell-state/index.ts'
import { command, onNodes, suggest, type Advice } from '../../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { diagnosed, lasting, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../../base/host/scheduler.ts'
import { serve } from '../../../base/http/serve.ts'
import { isAway } from '../../../mesh/cell/index.ts'
import { Aftermath } from './aftermath.ts'
import { agree, cancel, isRemoved, isRetired, replaceOld, rowOf, underWay } from './begin.ts'
import { answerBelongings } from './belongings.ts'
import { handOver } from './predecessor.ts'
import { agreeToReplacement, cancelReplacement, listReplacements, replaceMember } from './routes.ts'
import { Succession } from './successor.ts'
import { progressText } from './text.ts'

const LOOK_EVERY_MS = 500

export function create(node: NodeContext): RunningFeature {
  const cell = node.cellState!
  const rows = () => Array.from(underWay(node), ([old, record]) => rowOf(node, old, record))
  const gauge = node.metrics.gauge('kairos_cell_replacements_entries', 'Members of the cell that are being replaced')
  node.metrics.beforeScrape(() => gauge.set(underWay(node).size))
  const aftermath = new Aftermath(node)
  const drive = driverOf(node, aftermath)
  const run = (signal: AbortSignal): Promise<void> => drive(signal).finally(() => unsubscribe && schedule())
  let tasks: ScheduledTasks | undefined
  let unsubscribe: (() => void) | undefined
  const schedule = (): void => {
    if (replacements.use(cell.tree).keys > 0 || aftermath.hasWork)
      tasks ??= node.scheduler.schedule([{ name: 'replace members', everyMs: LOOK_EVERY_MS, run }])
    else {
      void tasks?.stop()
      tasks = undefined
    }
  }
  return {
    async start() {
      await aftermath.load()
      const prefix = replacements.keyOf('')
      unsubscribe = cell.subscribe((keys) => void (keys.some((key) => key.startsWith(prefix)) && schedule()), schedule)
      schedule()
    },
    async stop() {
      unsubscribe?.()
      unsubscribe = undefined
      await tasks?.stop()
    },
    handlers: [
      serve(replaceMember, ({ params, signal }) => replaceOld(node, params, signal)),
      serve(listReplacements, () => ({ replacements: rows() })),
      serve(agreeToReplacement, ({ params }) => agree(node, params.peer)),
      serve(cancelReplacement, ({ params }) => cancel(node, params.peer)),
    ],
    answers: { 'hand-over': answerBelongings(node) },
    warnings: () => [...rows().map(progressText), ...aftermath.warnings()],
    checks: () => [...Array.from(underWay(node), ([old, record]) => check(node, old, record)), ...aftermath.check()],
  }
}

/** It names `--cancel` only while that command would succeed. */
function check(node: NodeContext, old: string, record: Replacement): Finding {
  const row = rowOf(node, old, record)
  const advise = (remedy: string | Advice): Finding => warning('replacement', progressText(row), remedy)
  if (isRetired(node, old, record))
    return lasting(
      advise('the other findings about this node need no action, unless the successor is lost'),
      'The successor ends the replacement.',
    )
  const isShort = [old, record.successor].some((peerId) => peerId !== undefined && isAway(node, peerId))
  if (isShort || isRemoved(node, old, record) || !node.cell!.status.hasQuorum)
    return diagnosed(advise('keep both machines running'))
  const withdraw = command('member replace', [row.name, '--cancel'], { if: 'chosen' })
  const consent = command('member replace', [row.name, '--agree'], onNodes(old))
  const ask = record.obstacle === '' || record.isAgreed ? '' : suggest`run ${consent} on ${row.name} if you have not; `
  return advise(suggest`keep both machines running; ${ask}${withdraw} ends the replacement`)
}

/** Each node does its own part: the leader forgets what is over, the old member hands over, the successor takes over. */
function driverOf(node: NodeContext, aftermath: Aftermath): (signal: AbortSignal) => Promise<void> {
  const [cell, self] = [node.cellState!, node.membership.self.peerId]
  const successions = new Map<string, Succession>()
  let hasStarted = false
  void node.started.then(() => (hasStarted = true))
  return async (signal) => {
    // The old member's features must all run, or it would overlook what they have.
    if (!hasStarted) return
    await aftermath.takeName()
    await aftermath.returnSignals()
    const open = underWay(node)
    for (const [old, { nonce }] of cell.isLeader ? replacements.entries(cell.tree).toArray() : [])
      if (!open.has(old)) await cell.submit(requestOf(successorEnd, { old, nonce }))
    for (const [old, record] of open) {
      if (old === self) await handOver(node, record, signal)
      if (successorIn(cell.tree, old, record) !== self) continue
      const key = record.nonce.join()
      await successions.getOrInsertComputed(key, () => new Succession(node, aftermath, old, record.nonce)).run(signal)
    }
  }
}
