import { z } from 'zod'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { SharedMap } from '../channels/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { alertMap, alertSet } from './commands.ts'
import { alert } from './routes.ts'

const silence = z.object({ untilMs: z.number(), reason: z.string() })
const told = z.object({
  alert: alert.pick({ id: true, kind: true, text: true, action: true, severity: true, scope: true, sinceMs: true }),
  channels: z.array(z.string()),
})
export type Silence = z.output<typeof silence>
/** An alert that has been sent, and where its resolution must go. */
export type SentAlert = z.output<typeof told>

export interface Settings {
  /** Its one entry, `all`, lists the channels that alerts go to. */
  to: SharedMap<string[]>
  silences: SharedMap<Silence>
  /** When each series was last told to relearn. */
  relearned: SharedMap<number>
  /** The cell agrees on what its leader has told, so that the next leader neither repeats it nor forgets to resolve it. */
  toldByCell: SharedMap<SentAlert>
  toldByNode: SharedMap<SentAlert>
}

export function createSettings({ cellState: cell, store }: NodeContext): Settings {
  const local = store('alert-settings')
  const shared = <T>(prefix: string, schema: z.ZodType<T>): SharedMap<T> =>
    new SharedMap(
      prefix,
      schema,
      local,
      cell && {
        cell,
        entries: (tree) => alertMap.entries(tree),
        request: (key, text) => requestOf(alertSet, { key, text }),
      },
    )
  return {
    to: shared('to/', z.array(z.string())),
    silences: shared('silence/', silence),
    relearned: shared('relearned/', z.number()),
    toldByCell: shared('told/', told),
    toldByNode: new SharedMap('own/', told, local),
  }
}
