import { join } from 'node:path'
import { RealCell } from '../../helpers/cell/cell.ts'
import { BIN } from '../../helpers/kairos.ts'
import { Kubo, runDiscarding } from './kubo.ts'

/** Two nodes: the first adds content, and the second pins it and writes it to files. */
export interface Pair {
  add(path: string): Promise<string>
  pin(cid: string): Promise<unknown>
  get(cid: string, target: string): Promise<unknown>
  /** Reads a file with the command, into a pipe. */
  cat(cid: string): Promise<unknown>
}

/** Each pair ends with the namespace that it is started in. */
export const PAIRS: Record<string, (root: string) => Promise<Pair>> = {
  Kairos: startNodes,
  Kubo: (root) => startKubos(join(root, 'kubo'), false),
  'syncing Kubo': (root) => startKubos(join(root, 'syncing-kubo'), true),
}

/** Each starts three nodes. @returns a function that adds a file at the first, and waits until all hold it */
export const TRIOS: Record<string, (root: string) => Promise<(path: string) => Promise<unknown>>> = {
  async Kairos() {
    const { stage } = await RealCell.of(3, { apart: true })
    return (path) => stage.did('a', ['add', '-Q', '--rmin', '3', '--wait', path], { bin: BIN, timeoutMs: 900_000 })
  },
  async Kubo(root) {
    const [first, ...others] = await Promise.all([1, 2, 3].map((number) => Kubo.start(join(root, `trio-${number}`))))
    for (const other of others) await other.connect(first!)
    return (path) => first!.add(path).then((cid) => Promise.all(others.map((other) => other.pin(cid))))
  },
}

async function startNodes(): Promise<Pair> {
  const cell = await RealCell.of(2, { apart: true })
  const command = { bin: BIN, timeoutMs: 900_000 }
  return {
    add: async (path) => (await cell.stage.did('a', ['add', '--no-pin', '-rQ', path], command)).trim(),
    pin: (cid) => cell.stage.did('b', ['pin', 'add', cid, '--rmin', '2', '--wait'], command),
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
