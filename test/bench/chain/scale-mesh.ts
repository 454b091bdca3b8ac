import { writeFile } from 'node:fs/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { genesisText } from '../../../node/mesh/membership/files.ts'
import { importSigningKey } from '../../../node/mesh/network/transport/signing-key.ts'
import { loadNodeKey } from '../../../node/base/storage/key-file.ts'
import { reportCount } from '../../../node/mesh/chain/reports/summary-rows.ts'
import {
  createGenesis,
  issueCertificate,
  meshIdOf,
  type Founder,
  type Genesis,
} from '../../../protocols/admission/index.ts'
import { startKairos } from '../../helpers/kairos.ts'
import { document, eventually, type Stage } from '../../helpers/processes.ts'
import { actAsSite, Crowd, PERIOD_S } from './scale-crowd.ts'
import { fewAtOnce, Host } from './scale-host.ts'

const CELL = 'real'
const MEMBERS = ['full-1', 'full-2', 'full-3']
export const SITE = 'site'
const PROFILE = ['--profile', 'test', '-q']
const SIGNAL = {
  KAIROS_SIGNAL_SOURCE: 'synthetic',
  KAIROS_SIGNAL_PERIOD_S: String(PERIOD_S),
  KAIROS_SIGNAL_RATE_HZ: '40',
  KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'tone',
  KAIROS_MASTER_TAU_MAX: '5',
}
const START_MS = 300_000

const range = (length: number): number[] => Array.from({ length }, (_, at) => at)
const idOf = (key: Ed25519PrivateKey): string => peerIdFromPrivateKey(key).toString()

async function newKeys(count: number): Promise<Ed25519PrivateKey[]> {
  const keys = await Promise.all(range(count).map(() => generateKeyPair('Ed25519')))
  return keys.map(importSigningKey)
}

/**
 * A mesh in which one cell's three full nodes and one of its sites are whole nodes, each in a process of its own. The
 * crowd in this process plays the cell's other sites, and all other cells.
 */
export class FedMesh {
  /** The name of the whole node that votes. */
  validator!: string
  crowd!: Crowd
  /** The number of reports in each final epoch, by height. */
  readonly reports = new Map<number, number>()
  readonly #stage: Stage
  readonly #hosts: Host[] = []
  readonly #addresses = new Map<string, string>()
  #genesis!: Genesis
  #running: Promise<void> | undefined
  #isClosed = false

  constructor(stage: Stage) {
    this.#stage = stage
  }

  get height(): number {
    return this.crowd.localChain.state.height
  }

  /** Resolves when an epoch has counted the report of every node. */
  async start({ sites, cells }: { sites: number; cells: number }): Promise<void> {
    const sitesOf = (at: number): number => Math.floor((sites + at) / cells)
    const keys = await Promise.all(range(cells - 1).map(() => newKeys(MEMBERS.length)))
    await this.#found(keys)
    const foreign = []
    for (const [at, own] of keys.entries()) {
      // With 64 cells, only the member with the lowest key votes.
      const members = own.toSorted((a, b) => Buffer.compare(a.publicKey.raw, b.publicKey.raw))
      foreign.push({ name: `cell-${at}`, sites: sitesOf(at + 1), members, host: await this.#host(members[0]!, []) })
    }
    this.crowd = await Crowd.open(this.#genesis, foreign, this.#stage.path('crowd'))
    this.crowd.localChain.onFinal(({ block }, { height }) => this.reports.set(height, reportCount(block)))
    await this.#runMembers()
    const others = sitesOf(0) - MEMBERS.length - 1
    await this.#runSite()
    await this.#addSites(others)
    this.#running = this.#decide()
    await this.until(`an epoch counts ${sites} reports`, () => [...this.reports.values()].includes(sites))
  }

  /** As `eventually`, but fails as soon as the crowd does. */
  async until(what: string, isDone: () => boolean): Promise<void> {
    await Promise.race([eventually(what, () => this.#isClosed || isDone(), START_MS), this.#running])
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#running?.catch(() => undefined)
    await (this.crowd as Crowd | undefined)?.close()
    await Promise.all(this.#hosts.map((host) => host.close()))
  }

  async #decide(): Promise<void> {
    // The sites send their first reports after the first epoch.
    while (!this.#isClosed) await this.crowd.epoch(this.height > 0)
  }

  async #host(privateKey: Ed25519PrivateKey, chain: Parameters<typeof Host.open>[0]['chain']): Promise<Host> {
    const host = await Host.open({ privateKey, genesis: this.#genesis, chain })
    this.#hosts.push(host)
    return host
  }

  async #found(keys: Ed25519PrivateKey[][]): Promise<void> {
    const stage = this.#stage
    const founders = keys.flatMap((own, at) =>
      own.map((key, member): Founder => ({
        peerId: idOf(key),
        name: `c${at}-${member}`,
        role: 'full',
        cell: `cell-${at}`,
      })),
    )
    for (const name of MEMBERS)
      founders.push(
        JSON.parse(await stage.did(name, ['init', '--founder', '--name', name, '--cell', CELL, ...PROFILE])),
      )
    this.#genesis = createGenesis(founders, { name: 'crowd', epochMs: 1000, idleEpochMs: 1000 })
    await writeFile(stage.path('genesis'), genesisText(this.#genesis))
    for (const name of MEMBERS) await stage.did(name, ['init', '--genesis', stage.path('genesis'), ...PROFILE])
  }

  async #runMembers(): Promise<void> {
    const [key] = this.crowd.localChain.state.operators.find(({ cell }) => cell === CELL)!.validators
    const { founders } = this.#genesis.operators.find(({ cell }) => cell === CELL)!
    this.validator = founders.find(({ peerId }) => peerId === peerIdOf(key!))!.name
    const first = await this.#run(this.validator)
    this.#addresses.set(this.validator, first)
    // A validator keeps dialling the validators that it misses, so they connect first.
    await this.crowd.connect(first)
    const others = MEMBERS.filter((name) => name !== this.validator)
    await Promise.all(
      others.map(async (name) => this.#addresses.set(name, await this.#run(name, { KAIROS_NETWORK_BOOTSTRAP: first }))),
    )
  }

  async #runSite(): Promise<void> {
    const stage = this.#stage
    const invite = () => stage.did(this.validator, ['invite', '--role', 'light', '-q']).catch(() => undefined)
    const ticket = await eventually('the cell has a leader', invite)
    await stage.did(SITE, ['join', ticket.trim(), '--name', SITE, ...PROFILE])
    await this.#run(SITE)
  }

  /** Does not wait until the node is ready, which needs the crowd. @returns its address */
  #run(name: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
    const path = this.#stage.path(name)
    const running = this.#stage.watch(startKairos(['--path', path, 'run'], { env: { ...SIGNAL, ...env } }), name)
    const address = async () => (await document<{ addresses: string[] }>(path, 'id'))?.addresses[0]
    return running.until(`${name} listens`, address, START_MS)
  }

  /** Each site shows its certificate to all three members, and then keeps the validator and one other. */
  async #addSites(count: number): Promise<void> {
    const issuer = await loadNodeKey(this.#stage.path(this.validator, 'node.key'))
    const others = MEMBERS.filter((name) => name !== this.validator)
    await fewAtOnce(await newKeys(count), async (key, at) => {
      const grant = { cell: CELL, role: 'light' as const, rights: [], name: `site-${at}`, subject: idOf(key) }
      const terms = { mesh: meshIdOf(this.#genesis), issuer: idOf(issuer), issued: Date.now() }
      const host = await this.#host(key, [await issueCertificate(issuer, { ...grant, ...terms })])
      const order = [this.validator, others[at % 2]!, others[(at + 1) % 2]!]
      const [validator, member, spare] = await Promise.all(order.map((name) => host.dial(this.#addresses.get(name)!)))
      await host.libp2p.hangUp(spare!)
      actAsSite(host, [validator!, member!], at % 4 < 2 ? validator! : member!)
    })
  }
}
