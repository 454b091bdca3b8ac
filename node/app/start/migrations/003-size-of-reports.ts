// Releases before 0.5.0 kept the reports behind their cell's summaries without their total size.
import type { Database } from '../../../base/storage/database.ts'

const TOTAL_KEY = Uint8Array.of(0xff)

export async function migrate(database: Database): Promise<void> {
  const reports = database.sublevel('feature-summarised-reports')
  if (await reports.has(TOTAL_KEY)) return
  let total = 0
  for await (const [, bytes] of reports.entries()) total += bytes.length
  if (total > 0) await reports.put(TOTAL_KEY, Buffer.from(String(total)))
}
