import { readFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { RealCell } from '../cell/cell.ts'
import { freePort } from '../ports.ts'
import { eventually } from '../processes.ts'
import { disturb, Wire } from '../network/wire.ts'

const NAMES = ['a', 'b', 'c']
const PAUSE_MS = 100

/**
 * The revisions claim one order of all operations, so no search is needed. The history is linearizable if that order
 * respects real time, and if every answer is what the watched changes before it give.
 */
function checkHistory(history, changes): void {
  const lastBefore = (key, revision) => changes.findLast((change) => change.key === key && change.revision <= revision)
  expect(changes.map(({ revision }) => revision)).to.deep.equal(changes.map((_, index) => index + 2))
  expect(new Set(changes.map(({ value }) => value)).size, 'no write is applied twice').to.equal(changes.length)
  const done = history.filter(({ answer }) => answer.ok)
  for (const { key, value, ifRevision, answer, began } of history) {
    const applied = changes.find((change) => change.value === value)
    const floor = Math.max(0, ...done.filter(({ ended }) => ended < began).map((one) => one.answer.data.revision))
    if (applied !== undefined) expect(applied.revision, 'a write follows all that ended before it').to.be.above(floor)
    if (applied !== undefined && ifRevision !== undefined)
      expect(lastBefore(key, applied.revision - 1)?.revision ?? 0, 'the compared revision').to.equal(ifRevision)
    if (!answer.ok) {
      if (['E_KV_CHANGED', 'E_NO_QUORUM'].includes(answer.code)) expect(applied, 'a refused write').to.equal(undefined)
    } else if (value !== undefined) expect(applied).to.include({ key, revision: answer.data.revision })
    else {
      expect(answer.data.revision, 'a read sees all that ended before it').to.be.at.least(floor)
      expect(answer.data.entries[0]?.value).to.equal(lastBefore(key, answer.data.revision)?.value)
    }
  }
}

/**
 * Defines a test in which clients and watchers use every member while `disrupt` causes faults. The faults are given the
 * cell, its wires, and a function that waits for new writes through some members.
 */
export function itStaysLinearizable(disrupt): void {
  let cell: RealCell
  const wires = new Map<string, Wire>()
  const stopped = new AbortController()
  const history = []
  const watched = { a: [], b: [], c: [] }
  let isWriting = true

  /** The calls of a client start together, so their writes share commands, and some lose a comparison to a neighbour. */
  async function client(node, id) {
    const seen = {}
    for (let n = 0; isWriting; n++) {
      await Promise.all([...'uvwxyz'].map((lane) => act(node, id + lane, n, seen)))
      await delay(PAUSE_MS)
    }
  }

  async function act(node, id, n, seen) {
    const key = `k${(n >> 2) % 2}`
    // Some values are long, so that snapshots carry chunks too.
    const value = n % 2 === 0 ? undefined : `${id}.${n}`.padEnd(n % 5 === 0 ? 5000 : 0)
    const body = value && { key, value, ifRevision: n % 4 === 1 ? seen[key] : undefined }
    const began = performance.now()
    const answer = await cell.call(node, body ? 'kv/put' : `kv/list?key=${key}`, { body, timeoutMs: 5000 })
    history.push({ key, node, ...body, answer, began, ended: performance.now() })
    if (answer.ok && !body) seen[key] = answer.data.entries[0]?.modRevision ?? 0
  }

  /** Resumes after the last change whenever the stream breaks. */
  async function watch(node) {
    const { signal } = stopped
    const read = async (file) => (await readFile(cell.stage.path(node, file), 'utf8')).trim()
    while (!signal.aborted) {
      try {
        const headers = { authorization: `Bearer ${await read('api.token')}` }
        const from = (watched[node].at(-1)?.revision ?? 1) + 1
        const { body } = await fetch(`${await read('api')}/api/v1/kv/watch?from=${from}`, { headers, signal })
        for await (const line of createInterface({ input: Readable.fromWeb(body) }))
          if (JSON.parse(line).type === 'put') watched[node].push(JSON.parse(line))
      } catch {
        await delay(PAUSE_MS)
      }
    }
  }

  function writesThrough(nodes) {
    const since = performance.now()
    const count = (node) =>
      history.filter((one) => one.node === node && one.began > since && one.value && one.answer.ok)
    return eventually(`writes through ${nodes}`, async () => nodes.every((node) => count(node).length >= 9), 90_000)
  }

  before(async () => {
    cell = await RealCell.open({ apart: true })
    for (const name of NAMES) {
      const port = await freePort()
      wires.set(name, await Wire.open(port))
      const options = { port, announce: wires.get(name).port }
      await (name === 'a' ? cell.found(name, options) : cell.join(name, 'a', options))
    }
    await cell.voters(3)
    await cell.acquainted()
  })
  after(async () => {
    isWriting = false
    stopped.abort()
    for (const wire of wires.values()) wire.close()
    await cell.close()
  })

  it('keeps its history linearizable, and no watcher loses or repeats an event', async () => {
    NAMES.forEach(watch)
    const clients = NAMES.map(client)
    await writesThrough(NAMES)
    await disrupt({ cell, wires, writesThrough })
    isWriting = false
    await Promise.all(clients)
    const { revision } = await cell.post('a', 'kv/put', { key: 'end', value: 'end' })
    await eventually('all events', async () => NAMES.every((name) => watched[name].at(-1)?.revision >= revision))
    const [changes, ...others] = NAMES.map((name) => watched[name].filter((change) => change.revision <= revision))
    for (const other of others) expect(other).to.deep.equal(changes)
    checkHistory(history, changes)
  })
}

export async function cutLeaderOff({ cell, wires, writesThrough }): Promise<void> {
  const cut = await cell.leader()
  disturb(wires, cut, cell.pid(cut), 'both')
  await writesThrough(NAMES.filter((name) => name !== cut))
  disturb(wires, cut, cell.pid(cut), undefined)
  await writesThrough(NAMES)
}

/** @param meanwhile - runs while the leader is down @returns the member that was killed */
export async function killLeader({ cell, writesThrough }, meanwhile = async () => {}): Promise<string> {
  const killed = await cell.leader()
  await cell.kill(killed)
  await writesThrough(cell.running)
  await meanwhile()
  await cell.run(killed)
  await writesThrough(NAMES)
  return killed
}
