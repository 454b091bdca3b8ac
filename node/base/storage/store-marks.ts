// Each store has a mark that names its node, and `stores.json` lists the marked stores. A mark is written before the list
// names it, so a kill never makes a store look missing. `store-survey.ts` compares the two.
import { readFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { z } from 'zod'
import type { Paths } from '../config/paths.ts'
import { writeFileDurable } from './files.ts'

/** LevelDB and earlier releases leave a file of this name alone. */
export const OWNER_FILE = 'OWNER'

const markSchema = z.object({ node: z.string(), store: z.string(), edition: z.number() })
const entrySchema = z.object({
  /** Relative if it lies in the node's directory, which may move. It is absent while no store is expected. */
  path: z.string().optional(),
  /** Rises when a store moves to another disk or is given up, which tells it from the copy that was left behind. */
  edition: z.number(),
  /** Whether the store was a mount point, or lay on another disk than the node's directory. */
  isApart: z.boolean(),
})
/** `node` differs from the present key after a recovery has replaced that. */
const listSchema = z.object({ node: z.string().optional(), stores: z.record(z.string(), entrySchema) })

export type Mark = z.output<typeof markSchema>
export type Entry = z.output<typeof entrySchema>
export type StoreList = z.output<typeof listSchema>

export interface Store {
  name: string
  path: string
  /** It is marked only while somebody mounts or links it elsewhere, because its feature may delete or empty it. */
  isOptional?: true
}

/** Lists a store before those inside it. @param paths - with those of the configuration applied */
export function listStores({ root, data, blocks, memory }: Paths): Store[] {
  const beside = ['cell', 'cell/log', 'cell/state', 'cell/blocks', 'mesh', 'mesh/chain', 'mesh/wal']
  const all: Store[] = [
    { name: 'db', path: data },
    ...beside.map((name) => ({ name, path: join(dirname(data), name) })),
    { name: 'memory', path: memory },
    ...['', '/index', '/packs'].map((part) => ({ name: `blocks${part}`, path: join(blocks, part) })),
    { name: 'blocks-models', path: `${blocks}-models`, isOptional: true },
    ...['folders', 'search', 'update', 'engines'].map((name): Store => ({
      name,
      path: join(root, name),
      isOptional: true,
    })),
  ]
  return all.filter((store) => store === all.find(({ path }) => path === store.path))
}

/** A file that cannot be read proves nothing, so it counts as absent. */
export function readJson<T>(file: string, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.parse(JSON.parse(readFileSync(file, 'utf8')))
  } catch {
    return undefined
  }
}

const listFileOf = (root: string): string => join(root, 'stores.json')

/** The mark of the packs is hidden, so that it outlasts `rm packs/*`. Lost packs are healed, and are no missing disk. */
const markFileOf = (directory: string): string =>
  join(directory, basename(directory) === 'packs' ? '.owner' : OWNER_FILE)

export const readOwnerMark = (directory: string): Mark | undefined => readJson(markFileOf(directory), markSchema)
export const readStoreList = (root: string): StoreList | undefined => readJson(listFileOf(root), listSchema)

export function writeOwnerMark(directory: string, mark: Mark): Promise<void> {
  return writeFileDurable(markFileOf(directory), `${JSON.stringify(mark)}\n`)
}

export function writeStoreList(root: string, list: StoreList): Promise<void> {
  return writeFileDurable(listFileOf(root), `${JSON.stringify(list)}\n`)
}

export function isInside(directory: string, path: string): boolean {
  return path === directory || (dirname(path) !== path && isInside(directory, dirname(path)))
}

export const toListed = (root: string, path: string): string => (isInside(root, path) ? relative(root, path) : path)

/**
 * Call this before directories are set aside or replaced on purpose, so that the node does not miss their stores.
 *
 * @param predecessor - the node whose stores a new directory may take over
 */
export async function forgetStores(root: string, directories: readonly string[], predecessor?: string): Promise<void> {
  const list = readStoreList(root) ?? { stores: {} }
  if (predecessor !== undefined) list.node ??= predecessor
  for (const entry of Object.values(list.stores))
    if (directories.some((one) => entry.path !== undefined && isInside(one, resolve(root, entry.path))))
      delete entry.path
  await writeStoreList(root, list)
}
