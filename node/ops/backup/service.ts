import { kairos } from '../../../protocols/shared/advice.ts'
import { humanDuration } from '../../base/cli/text.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { advice, asRisk, good, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import type { Backups } from './feature.ts'
import { makeBackup, noteBackup, type LastBackup } from './routes.ts'

const LAST_KEY = 'last'
const OLD_MS = 7 * 86_400_000
const COMMAND = `run ${kairos('backup -o FILE', '')}, and keep the file on another machine`

const isWhole = (backup?: LastBackup): boolean => backup?.secrets === true && backup.content

export function create(node: NodeContext): RunningFeature<Backups> {
  const store = node.store('backup')
  let last: LastBackup | undefined
  const gauge = node.metrics.gauge('kairos_backup_last_timestamp_seconds', 'When the last whole backup was made, or 0')
  node.metrics.beforeScrape(() => gauge.set(last === undefined ? 0 : Date.parse(last.created) / 1000))
  return {
    provides: { hasWholeSince: (timeMs) => last !== undefined && Date.parse(last.created) >= timeMs },
    async start() {
      const stored = await store.get(LAST_KEY)
      last = [stored && JSON.parse(Buffer.from(stored).toString())].find(isWhole)
    },
    handlers: [
      serve(makeBackup, async ({ params, signal, isForSending }) =>
        (await import('./make.ts')).backupOf(node, { ...params, isForSending }, signal),
      ),
      serve(noteBackup, async ({ params }) => {
        if (!isWhole(params)) return params
        await store.put(LAST_KEY, Buffer.from(JSON.stringify(params)))
        return (last = params)
      }),
    ],
    checks: () => [asRisk(backupFinding(last, node.clock.now()))],
  }
}

/** A missing backup is a risk and not a fault, so the finding is at most advice. */
export function backupFinding(last: LastBackup | undefined, now: number): Finding {
  if (last === undefined) return advice('backup', 'this node has made no complete backup', COMMAND, 'make a backup')
  const ageMs = Math.max(0, now - Date.parse(last.created))
  const message = `the last complete backup was made ${humanDuration(Math.round(ageMs / 1000))} ago`
  return ageMs > OLD_MS ? advice('backup', message, COMMAND, 'make a new backup') : good('backup', message)
}
