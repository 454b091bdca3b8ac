/** Findings and the journal may leave the node, so they name a folder by its id. The page shows its name instead. */
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import { get } from '../../api.ts'

/** @returns a function that puts the name of each folder that this device syncs in the place of its short id */
export async function folderNamer(): Promise<(text: string) => string> {
  const { folders } = await get<typeof listFolders>('/api/v1/folders', {}).catch(() => ({ folders: [] }))
  const names = new Map(folders.map(({ id, name }) => [id.slice(0, 12), name]))
  // A command keeps the id, because a name may need quotes.
  return (text) => text.replace(/`[^`]*`|^kairos .*|\w+/g, (word) => names.get(word) ?? word)
}

/** Names the folders in all sentences of an answer. */
export async function nameFolders<T>(answer: T): Promise<T> {
  const named = await folderNamer()
  return JSON.parse(JSON.stringify(answer), (_, value: unknown) =>
    typeof value === 'string' && /folder \w{12}\b/.test(value) ? named(value) : value,
  ) as T
}
