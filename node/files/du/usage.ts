import { codeOf } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import { contentMeant, nameForAt } from '../pins/index.ts'
import { showUsage, type UsageRow } from './routes.ts'

/** Asks for the usage of what a user typed, which may also be a label or the beginning of a CID. */
export async function* usageRows(
  client: Client,
  text: string | undefined,
  { limit, at }: { limit?: number | undefined; at?: string | undefined },
): AsyncGenerator<UsageRow> {
  if (at !== undefined)
    return yield* client.rows(showUsage, { path: await contentMeant(client, nameForAt(text), at), limit })
  try {
    yield* client.rows(showUsage, { path: text, limit })
  } catch (error) {
    if (text === undefined || !/^E_(CID_INVALID|NAME_)/.test(codeOf(error))) throw error
    yield* client.rows(showUsage, { path: await contentMeant(client, text), limit })
  }
}
