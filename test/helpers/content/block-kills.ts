import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir, readFile, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { CID } from 'multiformats/cid'
import { collect, type BlockStore } from '../../../node/files/content/blocks/index.ts'
import { openBlockStore } from './blocks.ts'
import { writtenFiles } from '../cell/cell-power.ts'

const WRITER = new URL('./block-writer.ts', import.meta.url).pathname
const CALLS = 'write,pwrite64,pwritev,fsync,fdatasync,rename,unlink'

export interface Acknowledged {
  held: Set<string>
  deleted: Set<string>
}

/** Lets a process put and delete blocks, and kills it after `lines` acknowledgements. */
export async function writeUntilKilled(path: string, lines: number, trace?: string): Promise<Acknowledged> {
  const command = [process.execPath, WRITER, path]
  const strace = ['strace', '-f', '-y', '-qq', '-s', '200', '-e', `trace=${CALLS}`, '-e', 'signal=none', '-o', trace!]
  const [program, ...args] = trace === undefined ? command : [...strace, ...command]
  const child = spawn(program!, args, { stdio: ['ignore', 'pipe', 'inherit'], detached: true })
  const acknowledged: Acknowledged = { held: new Set(), deleted: new Set() }
  let count = 0
  for await (const line of createInterface(child.stdout)) {
    const cid = line.slice(1)
    if (line.startsWith('+')) acknowledged.held.add(cid)
    else acknowledged.held.delete(cid)
    if (line.startsWith('-')) acknowledged.deleted.add(cid)
    // Its own group: strace and what it traces end together.
    if (++count === lines) process.kill(-child.pid!, 'SIGKILL')
  }
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  return acknowledged
}

/**
 * What a power cut leaves: of each file what was synced.
 *
 * @returns bytes that are gone
 */
export async function keepSynced(path: string, trace: string): Promise<number> {
  const text = await readFile(trace, 'latin1')
  const written = writtenFiles(text)
  let gone = 0
  for (const entry of await readdir(path, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const file = join(entry.parentPath, entry.name)
    const { size } = await stat(file)
    const synced = written.get(file)?.synced ?? size
    if (synced >= size) continue
    gone += size - synced
    await truncate(file, synced)
  }
  return gone
}

/**
 * @param read has the sizes of the blocks that earlier calls have read, which this call only lists and counts
 * @returns what is wrong with the store after what was acknowledged; empty when nothing is
 */
export async function losses(
  path: string,
  { held, deleted }: Acknowledged,
  read = new Map<string, number>(),
): Promise<string[]> {
  const wrong: string[] = []
  const store = await openBlockStore(path, { onDamaged: (cid) => wrong.push(`damaged ${cid}`) })
  for (const cid of held) if (!(await store.has(CID.parse(cid)))) wrong.push(`lost ${cid}`)
  for (const cid of deleted) if (await store.has(CID.parse(cid))) wrong.push(`back again ${cid}`)
  await store.close()
  const again = await openBlockStore(path, { onDamaged: (cid) => wrong.push(`damaged ${cid}`) })
  wrong.push(...(await miscounts(again, read)))
  await again.close()
  return wrong
}

/** What was never acknowledged may be there, but whole. Such files are indexed in the background, and then it counts again. */
async function miscounts(store: BlockStore, read: Map<string, number>): Promise<string[]> {
  const [counted, sizes] = [await store.count(), [] as number[]]
  for await (const { cid, bytes } of store.getAll()) {
    const size = read.get(cid.toString()) ?? (await collect(bytes)).byteLength
    read.set(cid.toString(), size)
    sizes.push(size)
  }
  const [total, usedBytes] = [sizes.reduce((sum, size) => sum + size, 0), await store.usedBytes()]
  if (counted !== (await store.count())) return miscounts(store, read)
  return [
    ...(total === usedBytes ? [] : [`counts ${usedBytes} of ${total} bytes`]),
    ...(sizes.length === counted ? [] : [`counts ${counted} of ${sizes.length} blocks`]),
  ]
}
