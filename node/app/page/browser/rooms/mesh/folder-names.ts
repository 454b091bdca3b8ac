import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import { get } from '../../api.ts'

/** Puts the name of each folder that this device syncs in the place of its short id, in all texts of an answer. */
export async function nameFolders<T>(answer: T): Promise<T> {
  const { folders } = await get<typeof listFolders>('/api/v1/folders', {}).catch(() => ({ folders: [] }))
  const names = new Map(folders.map(({ id, name }) => [id.slice(0, 12), name]))
  return JSON.parse(JSON.stringify(answer), (_, value: unknown) =>
    typeof value === 'string'
      ? value.replace(/folder (\w{12})\b/g, (_all, id: string) => `folder ${names.get(id) ?? id}`)
      : value,
  ) as T
}
