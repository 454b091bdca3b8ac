// The library's questions about the room and the health of stored copies.
import type { Client } from '../../../base/cli/client.ts'
import type { UsageEntry, UsageTotal } from '../../../files/du/routes.ts'
import { usageRows } from '../../../files/du/usage.ts'
import { verifyCopies, type CopyCheck } from '../../../files/verify/routes.ts'
import { withProgress } from './progress.ts'
import type { TreeOptions, Usage, UsageOptions } from './types.ts'
import { atOf, versionMeant } from './versions.ts'

export function usageOf(client: Client, name: string | undefined, options: UsageOptions): Promise<Usage> {
  return withProgress(options, async (report) => {
    const entries: UsageEntry[] = []
    let last: UsageTotal | undefined
    for await (const row of usageRows(client, name, { limit: options.limit, at: atOf(options.at) }))
      if (row.type === 'progress') report({ step: 'measure', done: row.pins, total: row.totalPins })
      else if (row.type === 'entry') entries.push(row)
      else last = row
    const { type: _, ...total } = last!
    return { ...total, entries }
  })
}

export function checkCopies(client: Client, cid: string, options: TreeOptions): Promise<CopyCheck[]> {
  return withProgress(options, async (report) => {
    const results: CopyCheck[] = []
    for await (const row of client.rows(verifyCopies, { path: await versionMeant(client, cid, options.at) })) {
      if (row.state !== 'checking') results.push(row)
      if (row.blocks > 0) report({ step: 'verify', done: row.blocks, total: row.totalBlocks, holder: row.node })
    }
    return results
  })
}
