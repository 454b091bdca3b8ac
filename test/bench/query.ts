import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { get } from 'node:http'
import { availableParallelism } from 'node:os'
import { text } from 'node:stream/consumers'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { loadNodeKey } from '../../node/base/storage/key-file.ts'
import { genesisText } from '../../node/mesh/membership/files.ts'
import { createGenesis, issueCertificate, meshIdOf, type Genesis } from '../../protocols/admission/index.ts'
import { createQueryHandler } from '../../protocols/query/index.ts'
import { BIN, startKairos } from '../helpers/kairos.ts'
import { document, eventually, Stage } from '../helpers/processes.ts'
import { fewAtOnce, Host, LOG } from './chain/scale-host.ts'
import { readCpuMs } from './cpu-time.ts'
import { heldAgainst, quantile, type Figure, type Peer, type Report } from './figure.ts'
import { Serf } from './query-serf.ts'

const CELLS = ['a', 'b', 'c']
const WHOLE_NODES = 9
const SIZES = [WHOLE_NODES, 100].filter((size) => size <= Number(process.env['BENCH_NODES'] ?? Infinity))
const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 100)
const COMMANDS = 7
const JOIN = 'SELECT node, disk FROM status JOIN host USING (node)'
const PROFILE = ['--profile', 'test', '-q']

/** `query status --all` among 9 and 100 nodes. */
export async function benchQuery(peers: ReadonlySet<Peer>): Promise<Report> {
  // One after the other, because a hundred idle members of either side would slow the other.
  const [ours, theirs] = [await ownFigures(), peers.has('serf') ? await serfFigures() : []]
  const peerOf = ({ name }: Figure) => theirs.find((one) => one.name === `Serf: ${name}`)
  return { figures: [...ours.map((figure) => heldAgainst(figure, peerOf(figure), '≤')), ...theirs], remarks: [] }
}

async function ownFigures(): Promise<Figure[]> {
  const stage = await Stage.open()
  const [mesh, figures] = [new Mesh(stage), [] as Figure[]]
  try {
    await mesh.start()
    for (const size of SIZES) {
      await mesh.growTo(size)
      figures.push(...(await askingFigures(mesh, size)))
      figures.push(await timed(`${size} nodes: the command`, COMMANDS, () => mesh.command(size)))
      figures.push(await timed(`${size} nodes: the topic host`, COMMANDS, () => mesh.command(size, ['host', '--all'])))
      figures.push(await timed(`${size} nodes: a join in SQL`, COMMANDS, () => mesh.command(size, ['sql', JOIN])))
    }
    return figures
  } finally {
    await mesh.close()
    await stage.close()
  }
}

async function serfFigures(): Promise<Figure[]> {
  const [serf, figures] = [new Serf(), [] as Figure[]]
  try {
    // A hundred agents of Serf overload a small machine, and then miss each other.
    for (const size of SIZES.filter((size) => size <= 12 * availableParallelism())) {
      await serf.growTo(size)
      figures.push(await timed(`Serf: ${size} nodes: the command`, COMMANDS, () => serf.query(size)))
    }
    return figures
  } finally {
    await serf.close()
  }
}

async function askingFigures(mesh: Mesh, size: number): Promise<Figure[]> {
  const askAll = async (): Promise<void> => {
    const count = (await mesh.ask('all=true')).length
    if (count !== size) throw new Error(`${count} of ${size} nodes answered`)
  }
  const rounds = Math.ceil((ROUNDS * WHOLE_NODES) / size)
  await timed('warming up', rounds, askAll)
  const one = await timed(`${size} nodes: one member over HTTP`, rounds, () => mesh.ask('peer=b'))
  const cpuMs = readCpuMs(mesh.asker.pid!)
  const all = await timed(`${size} nodes: all over HTTP`, rounds, askAll)
  const value = (readCpuMs(mesh.asker.pid!) - cpuMs) / rounds
  return [one, { ...all, baseline: one.name }, { name: `${size} nodes: CPU time of the asker`, value, unit: 'ms' }]
}

async function timed(name: string, rounds: number, work: () => Promise<unknown>): Promise<Figure> {
  const times: number[] = []
  while (times.length < rounds) {
    const began = performance.now()
    await work()
    times.push(performance.now() - began)
  }
  return { name, value: quantile(times, 0.5), unit: 'ms' }
}

/** Three cells of a full and two light nodes, each in its own process. Further members are hosts in this process. */
class Mesh {
  asker!: ChildProcess
  readonly #stage: Stage
  readonly #hosts: Host[] = []
  #genesis!: Genesis
  #address!: string
  #api!: { url: string; token: string }

  constructor(stage: Stage) {
    this.#stage = stage
  }

  async start(): Promise<void> {
    const stage = this.#stage
    const found = (cell: string) => stage.did(cell, ['init', '--founder', '--name', cell, '--cell', cell, ...PROFILE])
    const founders = (await Promise.all(CELLS.map(found))).map((founder) => JSON.parse(founder))
    this.#genesis = createGenesis(founders, { name: 'query' })
    await writeFile(stage.path('genesis'), genesisText(this.#genesis))
    for (const cell of CELLS) await stage.did(cell, ['init', '--genesis', stage.path('genesis'), ...PROFILE])
    this.asker = this.#run('a')
    const addressOf = async () => (await document<{ addresses: string[] }>(stage.path('a'), 'id'))?.addresses[0]
    this.#address = await eventually('the asker listens', addressOf)
    const read = async (file: string) => (await readFile(stage.path('a', file), 'utf8')).trim()
    this.#api = { url: await read('api'), token: await read('api.token') }
    for (const cell of CELLS.slice(1)) this.#run(cell, { KAIROS_NETWORK_BOOTSTRAP: this.#address })
    for (const name of CELLS.flatMap((cell) => [`${cell}1`, `${cell}2`])) {
      const invite = () => stage.did(name[0]!, ['invite', '--role', 'light', '-q']).catch(() => undefined)
      await stage.did(name, ['join', (await eventually('an invitation', invite)).trim(), '--name', name, ...PROFILE])
      this.#run(name)
    }
  }

  async growTo(size: number): Promise<void> {
    const issuer = await loadNodeKey(this.#stage.path('a', 'node.key'))
    const terms = { mesh: meshIdOf(this.#genesis), issuer: peerIdFromPrivateKey(issuer).toString(), issued: Date.now() }
    const [row] = await eventually('a light node answers', () => this.ask('peer=a1').then((rows) => rows[0] && rows))
    const [ofHost] = await this.ask('peer=a1', 'host')
    await fewAtOnce(Array.from({ length: size - WHOLE_NODES }), async (_, at) => {
      const privateKey = await generateKeyPair('Ed25519')
      const subject = peerIdFromPrivateKey(privateKey).toString()
      const grant = { cell: 'a', role: 'light' as const, rights: [], name: `host-${at}`, subject }
      const chain = [await issueCertificate(issuer, { ...grant, ...terms })]
      const host = await Host.open({ privateKey, genesis: this.#genesis, chain })
      this.#hosts.push(host)
      const serve = async function* (what: string) {
        yield (what === 'host' ? ofHost : row)!.data
      }
      await createQueryHandler({
        libp2p: host.libp2p,
        topics: ['status', 'host'],
        serve,
        log: LOG.forComponent('query'),
      }).start()
      await host.dial(this.#address)
    })
    await eventually(`${size} nodes answer`, async () => (await this.ask('all=true')).length === size)
  }

  /** @returns the rows that are no errors */
  async ask(whom: string, what = 'status'): Promise<{ data: unknown }[]> {
    const headers = { authorization: `Bearer ${this.#api.token}` }
    const [response] = await once(get(`${this.#api.url}/api/v1/query?what=${what}&${whom}`, { headers }), 'response')
    const lines = (await text(response)).trim().split('\n')
    return lines.map((line) => JSON.parse(line)).filter(({ data }) => data !== undefined)
  }

  async command(size: number, args = ['status', '--all']): Promise<void> {
    const table = await this.#stage.did('a', ['query', ...args], { bin: BIN })
    if (table.split('\n').length <= size) throw new Error(`not all ${size} nodes are listed:\n${table}`)
  }

  async close(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.close()))
  }

  #run(name: string, env: NodeJS.ProcessEnv = {}): ChildProcess {
    return this.#stage.watch(startKairos(['--path', this.#stage.path(name), 'run'], { env }), name).child
  }
}
