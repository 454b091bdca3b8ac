import { replacements, requestOf, successorEnd, successorIn } from '../../../consensus/cell-state/index.ts'
import { shellWord } from '../../base/cli/text.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { warning } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../base/host/scheduler.ts'
import { serve } from '../../base/http/serve.ts'
import { agree, cancel, isRetired, replaceOld, rowOf, underWay } from './begin.ts'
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
  const run = driverOf(node)
  let tasks: ScheduledTasks | undefined
  let unsubscribe: (() => void) | undefined
  const schedule = (): void => {
    if (replacements.use(cell.tree).keys > 0)
      tasks ??= node.scheduler.schedule([{ name: 'replace members', everyMs: LOOK_EVERY_MS, run }])
    else {
      void tasks?.stop()
      tasks = undefined
    }
  }
  return {
    async start() {
      const prefix = replacements.keyOf('')
      unsubscribe = cell.subscribe((keys) => void (keys.some((key) => key.startsWith(prefix)) && schedule()), schedule)
      schedule()
    },
    async stop() {
      unsubscribe?.()
      await tasks?.stop()
    },
    handlers: [
      serve(replaceMember, ({ params, signal }) => replaceOld(node, params, signal)),
      serve(listReplacements, () => ({ replacements: rows() })),
      serve(agreeToReplacement, ({ params }) => agree(node, params.peer)),
      serve(cancelReplacement, ({ params }) => cancel(node, params.peer)),
    ],
    warnings: () => rows().map(progressText),
    checks: () =>
      Array.from(underWay(node), ([old, record]) => {
        const row = rowOf(node, old, record)
        if (isRetired(node, old, record))
          return warning('replacement', progressText(row), 'the other findings about this node need no action')
        const ending = `\`kairos member replace ${shellWord(row.name)} --cancel\` ends the replacement`
        return warning('replacement', progressText(row), `keep both machines running; ${ending}`)
      }),
  }
}

/** Each node does its own part: the leader forgets what is over, the old member hands over, the successor takes over. */
function driverOf(node: NodeContext): (signal: AbortSignal) => Promise<void> {
  const [cell, self] = [node.cellState!, node.membership.self.peerId]
  const successions = new Map<string, Succession>()
  let hasStarted = false
  void node.started.then(() => (hasStarted = true))
  return async (signal) => {
    // The old member's features must all run, or it would overlook what they have.
    if (!hasStarted) return
    const open = underWay(node)
    for (const [old, { nonce }] of cell.isLeader ? replacements.entries(cell.tree).toArray() : [])
      if (!open.has(old)) await cell.submit(requestOf(successorEnd, { old, nonce }))
    for (const [old, record] of open) {
      if (old === self) await handOver(node, record, signal)
      if (successorIn(cell.tree, old, record) !== self) continue
      const key = record.nonce.join()
      if (!successions.has(key)) successions.set(key, new Succession(node, old, record.nonce))
      await successions.get(key)!.run(signal)
    }
  }
}
