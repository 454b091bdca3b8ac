// What an empty directory can learn about a cell from its backup.
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import type { Io } from '../../base/cli/io.ts'
import { createTemporary } from '../../base/cli/output.ts'
import { resolvePaths } from '../../base/config/paths.ts'
import { temporaryParent } from '../../base/storage/temporary.ts'
import { ScratchTree } from '../../mesh/cell/index.ts'
import { PeerMemory } from '../../mesh/network/index.ts'
import { chunksOfFile, verifyBackup } from '../backup/index.ts'
import { answers } from './answers.ts'
import type { StoppedFacts } from './plan.ts'
import { storedCell } from './stored-cell.ts'

const NETWORK_ROWS = '!network!'

/** @returns a function that reads the backup once, and dials its members at each call. It finds nothing in a pipe. */
export function lookFromBackup(io: Io, file: string): () => Promise<Partial<StoppedFacts>> {
  let reading: ReturnType<typeof read> | undefined
  return async () => {
    if (file === '-' || (await stat(file).catch(() => undefined))?.isFIFO() === true) return {}
    const { cell, addresses, ...backup } = await (reading ??= read(io, file))
    // A new mesh cannot split the old cell.
    const full = backup.hasKey ? cell.members.filter(({ seat }) => seat !== 'none') : []
    const found = await Promise.all(full.map(({ peerId }) => answers(peerId, addresses.get(peerId) ?? [], io.signal)))
    return { cell, backup: { ...backup, answering: full.filter((_, at) => found[at]) } }
  }
}

async function read({ flags, env, signal }: Io, file: string) {
  const { root, key } = resolvePaths({ path: flags.path, env })
  const scratch = new ScratchTree(() => createTemporary(temporaryParent(root, { isLarge: true })))
  const network = new Map<string, Uint8Array>()
  try {
    const { header, genesis, tree, files } = await verifyBackup(
      chunksOfFile(file, signal),
      (subtrees) => scratch.store(subtrees),
      ({ section, rows }) => {
        for (const [name, value] of section === 'db' ? rows : []) {
          const text = Buffer.from(name).toString()
          if (text.startsWith(NETWORK_ROWS)) network.set(text.slice(NETWORK_ROWS.length), Uint8Array.from(value))
        }
      },
    )
    const peers = new PeerMemory({ get: async (name) => network.get(String(name)), put: async () => undefined })
    await peers.load()
    const addresses = new Map(peers.all().map((peer) => [peer.peerId, peer.addresses]))
    addresses.set(header.peerId, files.addresses?.toString().split('\n') ?? [])
    const cell = storedCell(tree, { genesis, self: header }, () => false)
    return { cell, addresses, created: header.created, hasKey: files.key !== undefined || existsSync(key) }
  } finally {
    await scratch.remove()
  }
}
