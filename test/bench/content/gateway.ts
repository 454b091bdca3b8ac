import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer, get } from 'node:http'
import type { AddressInfo } from 'node:net'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { ask, writeTree } from '../../helpers/content/gateway.ts'
import { startKubo } from '../../helpers/content/kubo-daemon.ts'
import { BIN } from '../../helpers/kairos.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { heldAgainst, inTurns, median, type Figure, type Peer, type Report } from '../figure.ts'
import { enableSyncs, kuboVersion } from './kubo.ts'

const LARGE_MIB = 256
const PINNED_MIB = 64
const SMALL_FILES = 200
const SMALL_REQUESTS = 4000
const CLIENTS = 8
const ROUNDS = 3

/** The gateway and a pin from outside. Kubo serves the same blocks, and pins from the same gateway. */
export async function benchGateway(peers: ReadonlySet<Peer>): Promise<Report> {
  const stage = await Stage.open()
  const port = await freePort()
  const router = await startRouter(port)
  const kubo = peers.has('kubo')
    ? await startKubo(stage.path('kubo'), { router: router.url, prepare: enableSyncs })
    : undefined
  try {
    const server = await start(stage, 'server', { KAIROS_GATEWAY_PORT: String(port) })
    await start(stage, 'mirror', { KAIROS_IPFS_GATEWAYS: `http://127.0.0.1:${port}` })
    const publish = async (name: string, files: object) => {
      const tree = await writeTree(stage.path(name), files)
      return (await stage.did('server', ['add', '-rQ', tree, '--pin', '--public', '--wait'])).trim()
    }
    const small = Array.from({ length: SMALL_FILES }, (_, at) => [`${at}.txt`, randomBytes(2048).toString('hex')])
    const site = await publish('site', { large: randomBytes(LARGE_MIB * 2 ** 20), ...Object.fromEntries(small) })
    await kubo?.ipfs('pin', 'add', site)
    const compare = async (name: string, unit: string, times: number, measure: (port: number) => Promise<number>) => {
      const rounds = await inTurns(ROUNDS, {
        ours: () => measure(port),
        ...(kubo && { kubo: () => measure(kubo.port) }),
      })
      return figures(name, unit, times, rounds)
    }
    const large = `/ipfs/${site}/large`
    // The kernel then forgets the peak that adding has caused.
    await writeFile(`/proc/${server.child.pid}/clear_refs`, '5')
    const before = await peakMb(server.child.pid)
    const found = [
      ...(await compare(`gateway: ${LARGE_MIB} MiB as a file`, 'MiB/s', 0.8, (at) => download(at, large))),
      ...(await compare(`gateway: ${LARGE_MIB} MiB as a CAR`, 'MiB/s', 0.8, (at) =>
        download(at, `${large}?format=car`),
      )),
      {
        name: 'gateway: growth of memory meanwhile',
        value: (await peakMb(server.child.pid)) - before,
        unit: 'MB',
        target: '≤ 128',
      },
      ...(await compare('gateway: files of 4 KiB', 'files/s', 0.5, (at) => smallFiles(at, site))),
    ]
    const pinned: Record<string, number[]> = { ours: [], ...(kubo && { kubo: [] }) }
    for (let round = 0; round < ROUNDS; round++) {
      const cid = await publish(`pinned-${round}`, { file: randomBytes(PINNED_MIB * 2 ** 20) })
      pinned['ours'].push(
        await rate(PINNED_MIB, () => stage.did('mirror', ['pin', 'add', cid, '--outside', '--wait'], { bin: BIN })),
      )
      pinned['kubo']?.push(await rate(PINNED_MIB, () => kubo!.ipfs('pin', 'add', cid)))
    }
    return {
      figures: [...found, ...figures(`${PINNED_MIB} MiB pinned from a gateway`, 'MiB/s', 0.7, pinned)],
      remarks: kubo === undefined ? [] : [`Kubo has version ${kuboVersion()}.`],
    }
  } finally {
    await kubo?.stop()
    router.close()
    await stage.close()
  }
}

/** Kubo finds gateways through a router. This one names the gateway on the given port for every CID. */
async function startRouter(gatewayPort: number): Promise<{ url: string; close(): void }> {
  const ID = peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString()
  const Providers = [{ Schema: 'peer', ID, Addrs: [`/ip4/127.0.0.1/tcp/${gatewayPort}/http`] }]
  const server = createServer((_, response) =>
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ Providers })),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => void server.close() }
}

async function start(stage: Stage, name: string, env: NodeJS.ProcessEnv) {
  await stage.did(name, ['init', '--name', name, '--profile', 'test'])
  const node = await stage.runApart(name, [], { env: { KAIROS_SIGNAL_SOURCE: 'none', ...env } })
  await eventually('the cell has a leader', async () => (await stage.kairos(name, ['pin', 'ls'])).code === 0)
  return node
}

function figures(name: string, unit: string, times: number, rounds: Record<string, number[]>): Figure[] {
  const theirs = rounds['kubo'] && { name: `${name}, Kubo`, value: median(rounds['kubo'], Number), unit }
  return [
    heldAgainst({ name, value: median(rounds['ours'], Number), unit }, theirs, '≥', times),
    ...(theirs ? [theirs] : []),
  ]
}

async function rate(amount: number, work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return (1000 * amount) / (performance.now() - began)
}

function download(port: number, path: string): Promise<number> {
  return rate(LARGE_MIB, async () => {
    const [response] = await once(get({ host: '127.0.0.1', port, path }), 'response')
    let bytes = 0
    for await (const chunk of response) bytes += chunk.length
    if (bytes < LARGE_MIB * 2 ** 20) throw new Error(`${path} had only ${bytes} bytes`)
  })
}

function smallFiles(port: number, root: string): Promise<number> {
  let asked = 0
  const client = async (): Promise<void> => {
    while (asked < SMALL_REQUESTS) {
      const { status } = await ask(port, `/ipfs/${root}/${asked++ % SMALL_FILES}.txt`)
      if (status !== 200) throw new Error(`a small file got ${status}`)
    }
  }
  return rate(SMALL_REQUESTS, () => Promise.all(Array.from({ length: CLIENTS }, client)))
}

async function peakMb(pid: number | undefined): Promise<number> {
  return Number(/VmHWM:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1000
}
