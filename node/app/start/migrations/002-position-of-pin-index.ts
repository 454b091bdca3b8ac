// Releases before 0.5.0 noted the position of the pinset index only at a clean stop, under two keys.
import type { Database } from '../../../base/storage/database.ts'

/** Without a position, the index compares itself with the pinset once. A position beside the old keys is older than they are. */
export async function migrate(database: Database): Promise<void> {
  const index = database.sublevel('pin-catalog')
  if (await index.has('\0at'))
    await index.batch(['\0at', '\0looked', '\0position'].map((key) => ({ type: 'del', key })))
}
