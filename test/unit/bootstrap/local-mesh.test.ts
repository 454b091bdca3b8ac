import { expect } from 'chai'
import { EventEmitter } from 'node:events'
import { mock } from 'node:test'
import { NODES } from '../../../bootstrap/local-mesh/plan.ts'
import { choosePorts } from '../../../bootstrap/local-mesh/ports.ts'
import { cellLacks, cellsLine, cellsOf } from '../../../bootstrap/local-mesh/cells.ts'
import { chainLacks, chainOf } from '../../../bootstrap/local-mesh/chain.ts'
import type { LocalMesh, RunningNode } from '../../../bootstrap/local-mesh/mesh.ts'
import { progressLine } from '../../../bootstrap/local-mesh/progress.ts'
import { readingsOf, readTemperatures } from '../../../bootstrap/local-mesh/replay.ts'
import { Screen } from '../../../bootstrap/local-mesh/screen.ts'
import { Changes, table } from '../../../bootstrap/local-mesh/view.ts'
import { pictureOf, watch } from '../../../bootstrap/local-mesh/watch.ts'
import type { CellSummary, ChainSummary } from '../../../node/app/start/operations.ts'
import { CHAIN } from '../../helpers/chain/fake-chain-operations.ts'
import { holdPort } from '../../helpers/ports.ts'

describe('local mesh, without processes', () => {
  it('is four operators in the four roles, with one that reads another rhythm', () => {
    expect(new Set(NODES.map(({ cell }) => cell)).size).to.equal(4)
    expect(new Set(NODES.map(({ role }) => role)).size).to.equal(4)
    expect(NODES.filter(({ sensor }) => sensor === 'fast').map(({ name }) => name)).to.deep.equal(['delta-1'])
    for (const { role, sensor } of NODES) expect(sensor === null).to.equal(role === 'witness' || role === 'relay')
  })

  describe('a replay', () => {
    const temperatures = readTemperatures()
    /** Day 200 of the recording begins at this time. */
    const startMs = (365 * 4_000_000 + 200) * 1000
    const replay = (sensor: string, daysPerSecond = 1, fromMs = startMs, toMs = fromMs + 1000) =>
      readingsOf(temperatures, { sensor, daysPerSecond }, fromMs, toMs)

    it('plays the hours of a day in a second, and the late sensor plays them six hours later', () => {
      for (const [sensor, lateHours] of [
        ['steady', 0],
        ['late', 6],
      ] as const) {
        const { values } = replay(sensor, 1, startMs - 1)
        expect(values).to.have.length(24)
        for (const [hour, value] of values.entries())
          expect(value).to.be.closeTo(temperatures[200 * 24 + hour - lateHours], 0.21)
      }
    })

    it('gains a day in ten seconds at the fast sensor', () => {
      expect(replay('fast', 1, startMs, startMs + 10_000).values.length).to.be.closeTo(11 * 24, 1)
    })

    it('neither repeats nor drops a reading between two batches', () => {
      const parts = [replay('fast', 1, startMs, startMs + 333), replay('fast', 1, startMs + 333, startMs + 1000)]
      expect(parts.flatMap(({ times }) => times)).to.deep.equal(replay('fast').times)
    })

    it('skips days at any higher speed, so that a site is not flooded', () => {
      const { values } = replay('steady', 1e6)
      expect(values.length).to.be.closeTo(30 * 24, 1)
      expect(values.every(Number.isFinite)).to.equal(true)
    })
  })

  it('tells the progress of every node in one line', () => {
    const stages = { a: 'ready', b: 'starting', c: 'connecting', d: 'starting' }
    const line = progressLine(Object.entries(stages).map(([name, stage]) => ({ name, stage })))
    expect(line).to.equal('1 of 4 nodes are ready; starting: b, d; connecting: c')
  })

  it('replaces ports that are taken, and gives none twice', async () => {
    const taken = await holdPort(0)
    const free = await holdPort(0)
    await free.release()
    const ports = await choosePorts([taken.port, free.port, free.port])
    await taken.release()
    expect(ports).to.not.include(taken.port)
    expect([ports[1], new Set(ports).size]).to.deep.equal([free.port, 3])
  })

  /** As a node of alpha sees its cell. */
  const cell = (leader: string | null, voters = ['alpha-1', 'alpha-2', 'alpha-3'], term = 4) =>
    ({ name: 'alpha', leader, term, commitIndex: 9, voters }) as unknown as CellSummary
  const node = (name: string) => NODES.find((one) => one.name === name)!
  const running = (...seen: [name: string, cell?: CellSummary][]) =>
    seen.map(([name, cell]) => ({
      node: node(name),
      view: cell && { status: { cells: [cell] }, coherence: {} },
    })) as unknown as RunningNode[]

  it('is not ready before each cell has a leader, and all three nodes of alpha vote', () => {
    expect(cellLacks(node('alpha-2'), [cell('alpha-1')])).to.deep.equal([])
    expect(cellLacks(node('alpha-2'), [cell(null)])).to.deep.equal(['alpha-2: cell alpha has no leader'])
    expect(cellLacks(node('alpha-2'), [])).to.deep.equal(['alpha-2: cell alpha has no leader'])
    expect(cellLacks(node('alpha-2'), [cell('alpha-1', ['alpha-1', 'alpha-2'])])).to.deep.equal([
      'alpha-2: alpha-3 does not vote in cell alpha yet',
    ])
    for (const name of ['light', 'witness', 'relay']) expect(cellLacks(node(name), [])).to.deep.equal([])
  })

  it('shows the cell as the node sees it that is in the latest term, then of one that knows the leader', () => {
    const seen = running(['alpha-1', cell('alpha-1', [], 3)], ['alpha-2', cell(null)], ['alpha-3', cell('alpha-2')])
    expect(cellsOf(seen)).to.deep.equal([
      { name: 'alpha', leader: 'alpha-2', term: 4, commitIndex: 9, voters: ['alpha-1', 'alpha-2', 'alpha-3'] },
    ])
    expect(cellsLine(seen)).to.equal('CELLS   led by alpha-2 (3 voters)')
    expect(cellsLine(running(['alpha-1', cell(null)]))).to.contain('alpha has no leader')
    expect(cellsOf(running(['alpha-1']))).to.deep.equal([])
  })

  it('says when another node leads a cell, and not when the first does', () => {
    const changes = new Changes()
    const news = (leader: string | null) =>
      [...changes.since({ running: running(['alpha-3', cell(leader)]) } as unknown as LocalMesh)].filter((line) =>
        line.startsWith('cell'),
      )
    const lines = [null, 'alpha-1', 'alpha-1', null, 'alpha-2'].map(news)
    expect(lines).to.deep.equal([[], [], [], [], ['cell alpha is led by alpha-2']])
  })

  /** The record as these nodes see it. */
  const recording = (...seen: [name: string, chain: Partial<ChainSummary>][]) =>
    seen.map(([name, chain]) => ({
      node: node(name),
      view: { status: { cells: [], chain: { ...CHAIN, ...chain } }, coherence: {} },
    })) as unknown as RunningNode[]

  it('is not ready before an epoch is final on every node, and all six full nodes vote', () => {
    const lacks = (name: string, chain: Partial<ChainSummary>) => chainLacks(node(name), { ...CHAIN, ...chain })
    expect(lacks('alpha-1', {})).to.deep.equal([])
    expect(lacks('alpha-1', { height: 0 })).to.deep.equal(['alpha-1: no epoch is final yet'])
    expect(lacks('witness', { role: 'follower' })).to.deep.equal([])
    expect(lacks('witness', { role: 'follower', behind: 40 })).to.deep.equal(['witness: 40 epochs behind'])
    expect(lacks('light', { role: 'follower', validators: 4 })).to.deep.equal([
      'light: 4 of 6 nodes vote on epochs yet',
    ])
    expect(lacks('alpha-3', { role: 'follower' })).to.deep.equal(['alpha-3 does not vote on epochs yet'])
    expect(lacks('beta-1', { finalizedMs: null })).to.deep.equal(['beta-1 has decided no epoch since its start'])
    expect(lacks('relay', { role: 'follower', height: 0 })).to.deep.equal(['relay: no epoch is final yet'])
  })

  it('shows the record as that validator sees it that has come furthest', () => {
    const seen = recording(['alpha-1', { height: 7 }], ['beta-1', { height: 9, collapsed: true }])
    const { height, finalizedMs, t, magnitudeSquared, validators, operators } = { ...CHAIN, height: 9 }
    const shown = { height, finalizedMs, t, magnitudeSquared, collapsed: true, validators, operators }
    expect(chainOf([...seen, ...recording(['witness', { height: 12 }])])).to.deep.equal(shown)
    expect(chainOf(recording(['alpha-1', { height: 0 }]))).to.equal(undefined)
  })

  interface Shown {
    inStep?: number
    reference?: string
    end?: NodeJS.Signals
    silent?: true
  }
  /** The nine nodes as the view sees them. `end` and `silent` apply to delta-1, which is out of step. */
  const mesh = ({ inStep = 3, reference = 'sites', end, silent }: Shown): LocalMesh => {
    const running = NODES.map((node) => ({
      node,
      child: { exitCode: null, signalCode: node.name === 'delta-1' ? (end ?? null) : null },
      view: node.name === 'delta-1' && (end ?? silent) ? undefined : { status: { cells: [], pins: { pinned: 1207 } } },
    }))
    const nodes = NODES.filter(({ sensor }) => sensor !== null).map(({ name, sensor }) =>
      sensor === 'fast'
        ? { name, tSync: 0, state: 'out-of-step', reason: 'frequency', frequencyHz: 1.1, leftS: null }
        : { name, tSync: 1, state: 'in-step', reason: null, leftS: null },
    )
    const count = { inStep, of: 4, unit: 'operators' }
    const share = inStep / 4
    const signed = {
      tGlobal: share,
      isLocked: inStep > 2,
      weightInStep: share,
      count,
      frequencyHz: 0.9998,
      epoch: 1234,
    }
    return { running, daysPerSecond: 1, sync: { reference, nodes, signed } } as unknown as LocalMesh
  }
  const rowOf = (shown: Shown, start = 'delta-1') =>
    table(mesh(shown))
      .split('\n')
      .find((line) => line.startsWith(start))

  it('tells a node that was killed from one that does not answer', () => {
    expect(rowOf({ end: 'SIGKILL' })).to.contain('ended (SIGKILL)')
    expect(rowOf({ silent: true })).to.contain('does not answer')
  })

  it('says why the dissenter is out of step, and explains the lock by its count', () => {
    expect(rowOf({})).to.match(/ 1207 +0\.00 +out of step: it runs at 66 a minute$/)
    expect(rowOf({}, 'T_global')).to.match(/^T_global 0\.75 locked.* 3 of 4 operators in step/)
  })

  it('explains an epoch that does not fit the rows above it', () => {
    expect(table(mesh({}))).not.to.match(/seconds old|busy/)
    expect(table(mesh({ inStep: 0 }))).to.match(/0 of 4 operators.*\n.*some seconds old.* now: 6 of 7/)
    const busy = mesh({ inStep: 2 })
    Object.assign(busy.sync!.signed!, { weightInStep: 0.63 })
    Object.assign(busy.sync!.nodes[0]!, { state: 'out-of-step' })
    expect(table(busy)).to.match(/not locked, with 63 % of the weight in step;[^]*Only delta-1 slips on purpose/)
  })

  it('fits the table, the ways in and all six sights on a terminal of 80 by 24', () => {
    const sight = { text: 'Epoch 1234 names the dissenter delta-1.', command: 'pin status weather.csv' }
    const memory = { text: 'A memory snapshot keeps that moment.', command: `memory ${'b'.repeat(59)}` }
    const sights = { lock: sight, dissent: sight, pin: sight, share: sight, glyph: sight, memory }
    const lines = pictureOf(mesh({}), { sights }, ['open', 'type', 'export']).split('\n')
    expect(lines.length).to.be.below(24)
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([])
    expect(lines[1]).to.include('delta-1 replays 10 % faster')
  })

  it('logs each change once', () => {
    const changes = new Changes()
    const news = (shown: Shown) => [...changes.since(mesh(shown))]
    expect(news({})).to.have.length(8).and.include('delta-1 is out of step: it runs at 66 a minute')
    expect(news({})).to.deep.equal([])
    expect(news({ inStep: 2 }).join()).to.match(/^T_global 0\.50 not locked, with 2 of 4 operators in step/)
  })

  it('is watched until so many seconds are over, though nobody stops it', async () => {
    let looks = 0
    const quiet = {
      running: [],
      daysPerSecond: 1,
      onDeath: () => undefined,
      refresh: async () => void looks++,
    } as unknown as LocalMesh
    await watch(quiet, { sights: {} }, 0.01, new AbortController().signal)
    expect(looks).to.be.at.least(1)
  })

  it('reports no node that ends after Ctrl-C', async () => {
    const onDeath = mock.fn()
    await watch(
      { running: [], daysPerSecond: 1, onDeath } as unknown as LocalMesh,
      { sights: {} },
      undefined,
      AbortSignal.abort(),
    )
    const written = mock.method(process.stderr, 'write').mock
    onDeath.mock.calls[0].arguments[0]({ node: { name: 'alpha-1' }, child: { exitCode: 0 }, stderr: () => '' })
    written.restore()
    expect(written.callCount()).to.equal(0)
  })

  it('redraws over the last picture, of which it shows what the terminal has room for', () => {
    const written: string[] = []
    const out = Object.assign(new EventEmitter(), { columns: 10, rows: 4, write: (text: string) => written.push(text) })
    const screen = new Screen(out as unknown as NodeJS.WriteStream)
    screen.draw(`${'x'.repeat(25)}\n\ny\nno room`)
    screen.draw(`${'x'.repeat(25)}\nz`)
    screen.draw(`${'x'.repeat(25)}\nz`)
    const [erase, below] = ['\u001B[2K', '\u001B[0J']
    expect(written).to.deep.equal([
      `${erase}${'x'.repeat(10)}\n${erase}\n${erase}y\n${below}`,
      `\u001B[3A\r\n${erase}z\n${below}`,
    ])
  })
})
