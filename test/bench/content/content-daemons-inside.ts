import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { PinStatusDocument } from '../../../node/files/pins/schemas.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { inTurns } from '../figure.ts'
import { Iroh } from './iroh.ts'
import { Kubo } from './kubo.ts'
import { answer } from '../loopback-only.ts'

/** Two nodes: the first adds a file, and the second fetches and keeps it. */
interface Pair {
  add(path: string): Promise<string>
  pin(id: string): Promise<unknown>
}

/** To be run on loopback only, with the names of those that are measured. Answers with the seconds of each round. */
const PAIRS: Record<string, () => Promise<Pair>> = { Kairos: twoNodes, Kubo: twoKubos, iroh: twoIrohs }

const [root = '', rounds, fileMib, ...names] = process.argv.slice(2)
// What the cell leaves goes with this directory.
process.env['TMPDIR'] = root
await answer(async () => {
  const sides: Record<string, () => Promise<number>> = {}
  for (const name of names) sides[name] = secondsOf.bind(undefined, await PAIRS[name]!())
  return inTurns(Number(rounds), sides)
})

async function secondsOf(pair: Pair): Promise<number> {
  const path = join(root, 'file')
  await writeFile(path, randomBytes(Number(fileMib) * 2 ** 20), { flush: true })
  const id = await pair.add(path)
  const began = performance.now()
  await pair.pin(id)
  return (performance.now() - began) / 1000
}

async function twoNodes(): Promise<Pair> {
  const cell = await RealCell.of(2, { apart: true })
  const read = async (file: string) => (await readFile(cell.stage.path('b', file), 'utf8')).trim()
  const url = `${await read('api')}/api/v1/pins/add`
  const headers = { authorization: `Bearer ${await read('api.token')}`, 'content-type': 'application/json' }
  return {
    add: async (path) => (await cell.stage.did('a', ['add', '-Q', path])).trim(),
    async pin(path) {
      const body = JSON.stringify({ path, replicationMin: 1, replicationMax: 1, allocations: ['b'], wait: {} })
      const text = await (await fetch(url, { method: 'POST', headers, body })).text()
      const [copy] = (JSON.parse(text.trim().split('\n').at(-1)!) as Partial<PinStatusDocument>).copies ?? []
      if (copy?.name !== 'b' || copy.status !== 'pinned') throw new Error(`not pinned: ${text.slice(-300)}`)
    },
  }
}

async function twoKubos(): Promise<Pair> {
  const [one, two] = [await Kubo.start(join(root, 'kubo-one')), await Kubo.start(join(root, 'kubo-two'))]
  await two.connect(one)
  return { add: (path) => one.add(path), pin: (cid) => two.pin(cid) }
}

async function twoIrohs(): Promise<Pair> {
  const [one, two] = [await Iroh.start(join(root, 'iroh-one')), await Iroh.start(join(root, 'iroh-two'))]
  return { add: (path) => one.add(path), pin: (hash) => two.download(hash, one) }
}
