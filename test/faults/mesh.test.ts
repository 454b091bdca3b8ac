import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import type { EpochDocument, EpochRow, MotionDocument, PeerRow } from '../../node/app/start/operations.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'

const FOUR = ['alpha', 'beta', 'gamma', 'delta']
/** Three reports have not come. */
const SILENT_S = 3

describe('four validators under load, two of them in processes of their own', () => {
  let mesh: Operators
  let isLoading = true
  let commands = 0

  before(async function () {
    if (!existsSync('/proc/net/tcp')) this.skip()
    mesh = await Operators.open()
    await mesh.stage.keeping(async () => {
      await mesh.found(FOUR, 300)
      await mesh.wire(FOUR)
      await Promise.all(['alpha', 'beta'].map((name) => mesh.run(name)))
      await Promise.all(['gamma', 'delta'].map((name) => mesh.runApart(name)))
      await mesh.reach(3, FOUR)
    })
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh?.close())

  /** Motions and votes on them, one after another, by those who can. */
  const load = async (): Promise<void> => {
    for (let i = 0; isLoading; i++) {
      const change = { type: 'policy-set', policy: { idleEpochMs: 5_000 + i } }
      const moved = await mesh.call<MotionDocument>(FOUR[i % 4]!, 'motions/move', { change })
      if (!moved.ok) continue
      for (const by of FOUR) await mesh.call(by, 'motions/vote', { motion: moved.data.id, yes: i % 2 === 0 })
      commands += 1
    }
  }

  /** @returns the epochs up to this height, which all have alike */
  const expectEqual = async (names: readonly string[], to: number): Promise<EpochRow[]> => {
    const all = await Promise.all(names.map((name) => mesh.epochs(name, to)))
    for (const [at, rows] of all.entries())
      expect(
        rows.map(({ cid }) => cid),
        names[at],
      ).to.deep.equal(all[0]!.map(({ cid }) => cid))
    expect(all[0]).to.have.lengthOf(to)
    return all[0]!
  }

  it('all four report, and each report counts', async () => {
    const { height } = await eventually('all four report', async () => {
      const newest = await mesh.stage.did('alpha', ['epoch', 'ls', '--limit', '5', '--json'])
      const rows = newest.trim().split('\n')
      return rows.map((row) => JSON.parse(row) as EpochRow).find((row) => row.reports === 4)
    })
    const epoch = await mesh.stage.json<EpochDocument>('beta', ['epoch', 'show', String(height)])
    expect(epoch.decision.reporting).to.equal(1)
    expect(epoch.evidenceRows).to.deep.equal([])
  })

  it('one is killed and back, another loses packets and is cut off: all have the same epochs, nobody signed twice', async () => {
    const loading = load()
    await mesh.kill('delta')
    // Without delta there is no quorum but with gamma: each epoch waits for its votes.
    mesh.disturb('gamma', 'loss')
    const { height } = (await mesh.chain('alpha'))!
    await mesh.reach(height + 2, FOUR.slice(0, 3))
    mesh.disturb('gamma', undefined)
    await mesh.run('delta')
    await mesh.reach(height + 4, FOUR)
    mesh.disturb('gamma', 'both')
    const { height: cutAt } = (await mesh.chain('alpha'))!
    await mesh.reach(cutAt + 3, ['alpha', 'beta', 'delta'])
    mesh.disturb('gamma', undefined)
    await mesh.reach(cutAt + 5, FOUR)
    isLoading = false
    await loading
    expect(commands).to.be.above(0)
    const rows = await expectEqual(FOUR, cutAt + 5)
    expect(rows.reduce((sum, { evidence }) => sum + evidence, 0)).to.equal(0)
    for (const name of FOUR) expect((await mesh.chain(name))!.counters).to.include({ evidence: 0, traps: 0 })
    expect((await mesh.chain('delta'))!.counters.syncedEpochs).to.be.at.least(1)
  })

  it('a light node that only a relay reaches hears and is heard again when it is killed and back, and when another relay takes the place of its own', async () => {
    const heardAgo = async (): Promise<number> => {
      const answer = await mesh.call<{ peers: PeerRow[] }>('alpha', 'peers')
      const row = answer.ok ? answer.data.peers.find(({ name }) => name === 'light') : undefined
      return row?.reportAgeSeconds ?? Infinity
    }
    const isThere = async (): Promise<void> => {
      await eventually('the light node is heard', async () => (await heardAgo()) < SILENT_S)
      await mesh.reach((await mesh.chain('alpha'))!.height + 1, ['light'])
      const ping = ['peers', 'ping', 'light', '-n', '1']
      await eventually('it is reached', async () => (await mesh.stage.kairos('alpha', ping)).code === 0)
    }
    for (const relay of ['relay', 'next']) await mesh.join(relay, 'alpha', 'relay')
    await mesh.join('light', 'alpha', 'light')
    await mesh.runApart('relay')
    await mesh.runHidden('light', 'relay')
    await isThere()
    await mesh.kill('light')
    await mesh.runHidden('light', 'relay')
    await isThere()
    await mesh.kill('relay')
    await eventually('the light node is silent', async () => (await heardAgo()) > SILENT_S)
    mesh.replace('relay', 'next')
    await mesh.run('next')
    await isThere()
    await Promise.all(['light', 'next'].map((name) => mesh.end(name)))
  })

  it('one whose epochs were moved away takes them from others, and votes again when it has them', async () => {
    await mesh.end('delta')
    await rm(mesh.stage.path('delta', 'mesh', 'chain'), { recursive: true })
    await mesh.run('delta')
    const { height } = (await mesh.chain('alpha'))!
    await mesh.reach(height + 2, FOUR)
    // Without alpha there is no quorum but with delta.
    await mesh.end('alpha')
    const others = FOUR.slice(1)
    const at = (await mesh.chain('beta'))!.height
    await mesh.reach(at + 2, others)
    await expectEqual(others, at + 2)
    const { counters, problem } = (await mesh.chain('delta'))!
    expect(problem).to.equal(null)
    expect(counters.syncedEpochs).to.be.at.least(6)
  })
})
