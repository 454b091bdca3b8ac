// What an empty directory can learn about a cell from its backup.
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import type { Io } from '../../base/cli/io.ts'
import { createTemporary } from '../../base/cli/output.ts'
import { resolvePaths } from '../../base/config/paths.ts'
import { temporaryParent } from '../../base/storage/temporary.ts'
import { ScratchTree } from '../../mesh/cell/index.ts'
import { chunksOfFile, verifyBackup, Whereabouts } from '../backup/index.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import type { StoppedFacts } from './plan.ts'
import { storedCell } from './stored-cell.ts'

/** @returns a function that reads the backup once, and seeks its members at each call. It finds nothing in a pipe. */
export function lookFromBackup(io: Io, file: string): () => Promise<Partial<StoppedFacts>> {
  let reading: ReturnType<typeof read> | undefined
  return async () => {
    if (file === '-' || (await stat(file).catch(() => undefined))?.isFIFO() === true) return {}
    const { cell, lookout, ...backup } = await (reading ??= read(io, file))
    // A new mesh cannot split the old cell.
    return { cell, backup: { ...backup, answering: backup.hasKey ? await lookout.findLiving() : [] } }
  }
}

async function read({ flags, env, signal }: Io, file: string) {
  const { root, key } = resolvePaths({ path: flags.path, env })
  const scratch = new ScratchTree(() => createTemporary(temporaryParent(root, { isLarge: true })))
  const whereabouts = new Whereabouts()
  try {
    const chunks = chunksOfFile(file, signal)
    const backup = await verifyBackup(chunks, (subtrees) => scratch.store(subtrees), whereabouts.onFrame)
    const { header, genesis, tree, files } = backup
    const cell = storedCell(await loadRescue(), tree, { genesis, self: header }, () => false)
    const lookout = await whereabouts.createLookout(backup, signal)
    return { cell, lookout, created: header.created, hasKey: files.key !== undefined || existsSync(key) }
  } finally {
    await scratch.remove()
  }
}
