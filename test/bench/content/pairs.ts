import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { PinStatusDocument } from '../../../node/files/pins/schemas.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { BIN } from '../../helpers/kairos.ts'
import { Kubo, runDiscarding } from './kubo.ts'

/** Two nodes: the first adds content, and the second pins it and writes it to files. */
export interface Pair {
  add(path: string): Promise<string>
  pin(cid: string): Promise<unknown>
  get(cid: string, target: string): Promise<unknown>
  /** Reads a file with the command, and discards its bytes. */
  cat(cid: string): Promise<unknown>
}

/** Each pair ends with the namespace that it is started in. */
export const PAIRS: Record<string, (root: string) => Promise<Pair>> = {
  Kairos: startNodes,
  Kubo: (root) => startKubos(join(root, 'kubo'), false),
  'syncing Kubo': (root) => startKubos(join(root, 'syncing-kubo'), true),
}

async function startNodes(): Promise<Pair> {
  const cell = await RealCell.of(2, { apart: true })
  const read = async (file: string) => (await readFile(cell.stage.path('b', file), 'utf8')).trim()
  const url = `${await read('api')}/api/v1/pins/add`
  const headers = { authorization: `Bearer ${await read('api.token')}`, 'content-type': 'application/json' }
  const command = { bin: BIN, timeoutMs: 900_000 }
  return {
    add: async (path) => (await cell.stage.did('a', ['add', '--no-pin', '-rQ', path], command)).trim(),
    async pin(path) {
      const body = JSON.stringify({ path, replicationMin: 1, replicationMax: 1, allocations: ['b'], wait: {} })
      const text = await (await fetch(url, { method: 'POST', headers, body })).text()
      const [copy] = (JSON.parse(text.trim().split('\n').at(-1)!) as Partial<PinStatusDocument>).copies ?? []
      if (copy?.name !== 'b' || copy.status !== 'pinned') throw new Error(`not pinned: ${text.slice(-300)}`)
    },
    get: (cid, target) => cell.stage.did('b', ['get', cid, '-o', target], command),
    cat: (cid) => runDiscarding(process.execPath, [BIN, '--path', cell.stage.path('b'), 'cat', cid]),
  }
}

async function startKubos(path: string, syncs: boolean): Promise<Pair> {
  const [one, two] = [await Kubo.start(`${path}-one`, { syncs }), await Kubo.start(`${path}-two`, { syncs })]
  await two.connect(one)
  return {
    add: (file) => one.add(file),
    pin: (cid) => two.pin(cid),
    get: (cid, target) => two.get(cid, target),
    cat: (cid) => two.cat(cid),
  }
}
