import { mkdtemp, rm } from 'node:fs/promises'
import { request, type IncomingHttpHeaders } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { formatVerifierKey } from '../../../consensus/tlog/index.ts'
import { Scheduler } from '../../../node/base/host/scheduler.ts'
import { ApiHost, type Api } from '../../../node/base/http/server.ts'
import { SILENT } from '../../../node/sensing/coherence/engine.ts'
import { EventLog } from '../../../node/base/host/events.ts'
import type { Feature, RunningFeature } from '../../../node/base/host/feature.ts'
import { hasPath } from '../../../node/base/host/on-demand.ts'
import type { NodeContext } from '../../../node/base/host/node-context.ts'
import { describeOwnApi, loadRoutes } from '../../../node/app/start/api-document.ts'
import { CORE_ROUTES, FAKED_FEATURES } from './routes.ts'
import { NodeClock } from '../../../node/mesh/time/node-clock.ts'
import { configSchema } from '../../../node/app/start/configuration.ts'
import type { ConfigInput } from '../../../node/base/config/schema.ts'
import type { Operations } from '../../../node/app/start/operations.ts'
import { createLog, type NodeLog } from '../../../node/base/telemetry/log.ts'
import { createMetrics } from '../../../node/base/telemetry/metrics.ts'
import { FAKE_PEER, FAKE_REACH } from './fake-operations.ts'
import { cellWithSite } from '../content/fake-names.ts'
import { CHAIN, RECOVERY } from '../chain/fake-chain-operations.ts'
import { GLYPH_CONTENT } from '../sensing/glyphs.ts'
import { overviewOfClocks } from '../sensing/overviews.ts'
import { MemorySublevel } from '../storage/memory-sublevel.ts'
import { SignedLog } from '../sensing/signed-log.ts'

export const TOKEN = 'A'.repeat(43)

/** What the names of its cell stand for. */
const SITE = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const KEY = await generateKeyPair('Ed25519')
/** Its cell, with its names. */
const NAMED = await cellWithSite(SITE, FAKE_PEER, KEY)
/** One that the API signs as a witness. */
export const LOG = new SignedLog('example.com/log')

const EMPTY_REPO = { pins: {}, usedBytes: 0, quotaBytes: 0, blocks: 0 }

const silent = createLog({ level: 'silent', format: 'structured' })

export async function startApi(
  operations: Operations,
  api: ConfigInput['api'] = {},
  log: NodeLog = silent,
): Promise<Api> {
  const config = configSchema.parse({
    api: { port: 0, ...api },
    witness: { logs: [formatVerifierKey(LOG.signers[0]!.key)] },
  })
  const metrics = createMetrics()
  const directory = await mkdtemp(join(tmpdir(), 'k-api-'))
  const host = new ApiHost({ loadRoutes, config, token: TOKEN, metrics, log })
  const features = await featuresOf({ operations, config, metrics, log, ...host.hooks }, directory)
  for (const feature of features) await feature.start?.()
  const tasks = new Scheduler(log.forComponent('test')).schedule(features.flatMap((feature) => feature.tasks ?? []))
  const handlers = [...features.flatMap((feature) => feature.handlers ?? []), describeOwnApi]
  const service = host.serve({ routes: CORE_ROUTES, handlers })
  let cleaned: Promise<void> | undefined
  const stop = (): Promise<void> => service.stop().then(() => (cleaned ??= clean()))
  const clean = async (): Promise<void> => {
    await tasks.stop()
    for (const feature of features) await feature.stop?.()
    await rm(directory, { recursive: true, force: true })
  }
  await service.start().catch(async (error: unknown) => {
    await stop()
    throw error
  })
  return { name: service.name, url: service.url, start: () => service.start(), stop }
}

/** Every feature, on a node that is nothing but its operations and an empty journal. */
async function featuresOf(
  node: Pick<NodeContext, 'operations' | 'config' | 'metrics' | 'log' | 'admit' | 'api'>,
  directory: string,
): Promise<RunningFeature[]> {
  const listeners = { addEventListener: () => undefined, removeEventListener: () => undefined }
  const libp2p = {
    ...listeners,
    handle: async () => undefined,
    unhandle: async () => undefined,
    getPeers: () => [],
    services: {},
  }
  const global = { t: [0, 0], collapsed: false }
  const provided = new Map()
  const context = {
    ...node,
    chain: {
      summary: () => CHAIN,
      async *epochs() {},
      observe: {},
      trust: { confidence: async () => 'confirmed' },
      recovery: RECOVERY,
      onFinal: () => () => undefined,
      pace: { wakeWhile: () => () => undefined },
      ...NAMED.chain,
    },
    network: {
      libp2p,
      events: { on: () => undefined, off: () => undefined },
      ownHeads: new Map(),
      expectMembers: () => undefined,
      reachSummary: () => FAKE_REACH,
      peers: async () => [],
      records: NAMED.records,
    },
    content: {
      stored: async () => undefined,
      guardOf: () => undefined,
      has: async () => false,
      space: async () => ({ freeBytes: 2 ** 40, totalBytes: 2 ** 40 }),
      ...GLYPH_CONTENT,
      repo: { stat: async () => EMPTY_REPO },
      local: {
        ...GLYPH_CONTENT.local,
        stat: async () => ({ bytes: 0 }),
        get: async () => ({ state: 'pinned', bytes: 5 }),
      },
    },
    pins: {
      operations: node.operations.pins,
      counts: {},
      deferred: { list: async () => [], cancel: async () => undefined, newest: async () => undefined },
    },
    cellState: NAMED.cell,
    membership: {
      meshId: 'm'.repeat(59),
      self: { peerId: FAKE_PEER, name: 'one', role: 'witness', cell: 'home' },
      genesis: { name: 'mesh' },
      host: {},
      members: () => [],
      names: { load: async () => undefined, versionOf: () => undefined },
      useNetwork: () => undefined,
      member: () => undefined,
      former: { list: () => [], has: () => false },
      admitted: { mustReconnect: () => false },
      verifier: { signersOf: () => [], isCutOff: () => false },
      ...listeners,
    },
    coherence: { isLive: false, engine: SILENT, document: () => SILENT.document() },
    coherenceNow: () => ({ reports: [] }),
    describeTogether: () => ({ together: null }),
    overviewNow: () => overviewOfClocks(),
    headline: { values: () => ({ tSync: null, tGlobal: null }), sensors: () => null },
    pool: { global: () => global, rows: () => [], freshReports: 0 },
    paths: { root: directory, data: join(directory, 'data'), memory: join(directory, 'memory') },
    privateKey: KEY,
    clock: await NodeClock.open(new MemorySublevel(), Infinity),
    scheduler: new Scheduler(node.log.forComponent('test')),
    onCall: () => undefined,
    announceHead: () => undefined,
    events: new EventLog(),
    store: () => new MemorySublevel(),
    ifRunning: () => undefined,
    use: ({ name }) => provided.get(name),
  } as unknown as NodeContext
  const sections = node.config as unknown as Record<string, unknown>
  const running = FAKED_FEATURES.map(async (feature) => {
    const created = await (await feature.service?.())?.create(context, sections[feature.name])
    provided.set(feature.name, created?.provides)
    return created === undefined ? [] : withHandlers(feature, created)
  })
  return (await Promise.all(running)).flat()
}

/** A real node would never find a handler whose path its feature does not declare. */
async function withHandlers({ name, routes, routePaths: paths = [] }: Feature, running: RunningFeature) {
  if (running.serveRoutes === undefined) return running
  const handlers = await running.serveRoutes((await routes?.()) as never)
  const lost = handlers.find(({ route }) => !hasPath({ paths }, route.path))
  if (lost !== undefined) throw new RangeError(`the routePaths of ${name} lack ${lost.route.path}`)
  return { ...running, handlers }
}

export interface Answer {
  status: number
  headers: IncomingHttpHeaders
  trailers: NodeJS.Dict<string>
  body: string
}

export interface Asked {
  method?: string
  headers?: Record<string, string | undefined>
  body?: string | Uint8Array
}

/** One request with exactly these headers: `fetch` would not send a Host of our choice. */
export function ask(
  api: { url: string },
  path: string,
  { method = 'GET', headers = {}, body }: Asked = {},
): Promise<Answer> {
  const { promise, resolve, reject } = Promise.withResolvers<Answer>()
  const { hostname, port } = new URL(api.url)
  const given = Object.entries({ authorization: `Bearer ${TOKEN}`, ...headers }).filter(
    ([, value]) => value !== undefined,
  )
  const sent = request({ hostname, port, path, method, headers: Object.fromEntries(given), agent: false })
  sent.on('error', reject).on('response', (response) => {
    const chunks: Buffer[] = []
    response.on('data', (chunk: Buffer) => chunks.push(chunk))
    response.on('error', reject)
    response.on('end', () => {
      const { statusCode = 0, headers, trailers } = response
      resolve({ status: statusCode, headers, trailers, body: Buffer.concat(chunks).toString() })
    })
  })
  sent.end(body)
  return promise
}
