import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Paths } from '../../../base/config/paths.ts'
import { listYielded } from '../../../mesh/cell/index.ts'
import { placesOf } from '../../backup/index.ts'

/** Lists the exports that are neither imported nor discarded, oldest first. They lie beside the stores. */
export async function listExportFiles({ data }: Paths): Promise<string[]> {
  const names = (await readdir(dirname(data))).filter((name) => /^yielded-[\w-]+\.jsonl$/.test(name))
  return names.sort().map((name) => join(dirname(data), name))
}

/** A node that has taken a new key keeps the former one here until its folders have the new one. */
export const formerKeyFile = ({ key }: Paths): string => `${key}.former`

/** Whether a recovery has left work that the running node must look after. */
export async function hasUnfinishedWork(paths: Paths): Promise<boolean> {
  if (existsSync(formerKeyFile(paths)) || (await listExportFiles(paths)).length > 0) return true
  return (await listYielded(placesOf(paths).cell)).length > 0
}
