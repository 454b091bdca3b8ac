import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import type { VerifyRow } from '../../node/app/start/operations.ts'
import { messageOf } from '../../protocols/shared/errors.ts'
import { rest } from '../../protocols/shared/pause.ts'
import { PinNodes } from './content/pin-nodes.ts'
import { eventually, type Stage } from './processes.ts'
import { callApi } from './sensing/kept-readings.ts'

const PAUSE_MS = 4000
const ROUNDS_PER_PIN = 8
const ROOMS = ['hall', 'kitchen']

/**
 * Writes keys, pinned small blocks, the series `home` and the plain signal `power` through one node, and remembers what
 * the node has acknowledged.
 */
export class UpdateLoad {
  readonly #stage: Stage
  readonly #node: string
  readonly #api: PinNodes
  readonly #keys: string[] = []
  readonly #pins = new Map<string, Buffer>()
  /** The rows that an export of each signal must have, without their quotes. */
  readonly #rows = { home: [] as string[], power: [] as string[] }
  readonly #stopped = new AbortController()
  readonly #loop: Promise<void>
  #rounds = 0
  #lastError: unknown

  constructor(stage: Stage, node: string) {
    this.#stage = stage
    this.#node = node
    this.#api = new PinNodes(stage)
    this.#loop = this.#run()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#loop
  }

  async addBlocks(size: number): Promise<void> {
    const bytes = randomBytes(size)
    // After `add --pin` of 16 CIDs of version 0, a member of 0.6.0 takes no copies of readings for ten minutes.
    const cid = await this.#api.add(this.#node, bytes, { chunker: 'size-32768' })
    await this.#api.pin(this.#node, cid)
    this.#pins.set(cid, bytes)
  }

  /** Waits until a round of writes has begun and succeeded. */
  async goesOn(): Promise<void> {
    const goal = this.#rounds + 2
    await eventually('writes', () => this.#rounds >= goal).catch(() =>
      expect.fail(`${this.#node} takes no writes: ${messageOf(this.#lastError)}`),
    )
  }

  /** Checks all that has been acknowledged so far. @param holder - a member of the same cell that holds every pin */
  async expectNothingLost(holder: string): Promise<void> {
    const [keys, pins, rows] = [[...this.#keys], [...this.#pins], structuredClone(this.#rows)]
    const where = `of ${this.#node} at ${holder}`
    await this.goesOn()
    const listed = (await this.#stage.did(holder, ['kv', 'ls', 'written/', '--keys-only'])).split('\n')
    expect([...new Set(keys).difference(new Set(listed))], `lost keys ${where}`).to.eql([])
    for (const [cid, bytes] of pins) {
      if (holder !== this.#node)
        await this.#api.copy(holder, cid, `${cid} ${where}`, (one) => one.name === holder && one.status === 'pinned')
      // This comes first, because `cat` would fetch a lost block from a peer.
      const checked = await this.#api.rows<VerifyRow>(holder, 'pins/verify', { path: cid })
      const faults = checked.filter((row) => row.cid !== undefined)
      expect(faults, `lost blocks ${where}`).to.eql([])
      expect(bytes.equals(await this.#api.cat(holder, cid)), `${cid} ${where}`).to.equal(true)
    }
    for (const [signal, expected] of Object.entries(rows)) {
      const csv = await this.#export(holder, signal)
      const exported = csv.replaceAll('"', '').split('\n')
      expect([...new Set(expected).difference(new Set(exported))], `lost readings ${where} in\n${csv}`).to.eql([])
      expect(new Set(exported).size, `distinct readings ${where}`).to.equal(exported.length)
    }
  }

  /** A busy site may be late with its backlog. */
  async #export(node: string, signal: string): Promise<string> {
    const ask = (): Promise<string> => this.#stage.did(node, ['signal', 'export', signal])
    return eventually('the export', () => ask().catch(() => undefined)).catch(ask)
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped
    for (let count = 0; !signal.aborted; count++, await rest(PAUSE_MS, signal)) {
      const writes = [this.#put(count), this.#push('home', count), this.#push('power', count)]
      if (count % ROUNDS_PER_PIN === 0) writes.push(this.addBlocks(1000))
      const failed = (await Promise.allSettled(writes)).find((one) => one.status === 'rejected')
      if (failed === undefined) this.#rounds++
      else this.#lastError = failed.reason
    }
  }

  async #put(count: number): Promise<void> {
    const key = `written/${this.#node}/${count}`
    await this.#api.one(this.#node, 'kv/put', { key, value: key })
    this.#keys.push(key)
  }

  async #push(signal: 'home' | 'power', value: number): Promise<void> {
    const now = new Date()
    const room = ROOMS[signal === 'home' ? value % ROOMS.length : 0]
    const body = `m,room=${room} v=${value} ${now.getTime()}000000`
    const answer = await callApi(this.#stage, this.#node, `/api/v2/write?bucket=${signal}`, { method: 'POST', body })
    if (answer.status !== 204) throw new Error(await answer.text())
    const series = signal === 'home' ? [`field=v,measurement=m,room=${room}`] : []
    this.#rows[signal].push([now.toISOString().replace('Z', '000Z'), this.#node, ...series, value].join())
  }
}
