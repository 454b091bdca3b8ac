import { expect } from 'chai'
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CoherenceDocument, EpochDocument, ReportRow } from '../../node/app/start/operations.ts'
import { quantise } from '../../node/sensing/phase/global/quantise.ts'
import { weightedSum } from '../../node/sensing/phase/global/weighted-sum.ts'
import type { ChainView } from '../../bootstrap/local-mesh/chain.ts'
import { viewOf } from '../../bootstrap/local-mesh/client.ts'
import { documentOf } from '../../bootstrap/local-mesh/document.ts'
import type { LocalMesh } from '../../bootstrap/local-mesh/mesh.ts'
import { NODES } from '../../bootstrap/local-mesh/plan.ts'
import { cleanEnv, ROOT, type Ended } from '../helpers/kairos.ts'
import { holdPort } from '../helpers/ports.ts'
import { document, eventually, isRunning, pidOf, Stage, type RunningProcess } from '../helpers/processes.ts'

const LAUNCHER = join(ROOT, 'bootstrap/local-mesh/main.ts')
const TOTAL_WEIGHT = 12
/** That come along, and are pinned in the first cell. */
const GLYPHS = 12
/** The readings in each column of the recording. */
const HOURS = 8759
/** On a machine that does much else; alone it is a tenth. */
const READY_S = 280

describe('local mesh', () => {
  let stage: Stage
  let mesh: string
  let first: Awaited<ReturnType<typeof seen>>
  let firstEpoch: string | undefined
  before(async () => {
    stage = await Stage.open()
    mesh = stage.path('m')
  })
  after(() => stage.close())

  const launch = (...args: string[]): RunningProcess & { stderr: () => string; stdout: () => string } => {
    const command = [LAUNCHER, '--path', mesh, '--timeout', String(READY_S), ...args]
    const child = spawn(process.execPath, command, { cwd: ROOT, env: cleanEnv(), detached: true })
    child.stdin.end()
    let [stdout, stderr] = ['', '']
    child.stdout.on('data', (chunk) => (stdout += String(chunk)))
    child.stderr.on('data', (chunk) => (stderr += String(chunk)))
    return { ...stage.watch(child), stderr: () => stderr, stdout: () => stdout }
  }
  const pids = async (): Promise<number[]> => {
    const held = await Promise.all(NODES.map(({ name }) => pidOf(join(mesh, name))))
    return held.filter((pid) => pid !== undefined)
  }
  const allGone = (known: number[]) => async (): Promise<boolean> =>
    (await Promise.all(known.map(isRunning))).every((runs) => !runs)
  const coherenceOf = (name: string) => document<CoherenceDocument>(join(mesh, name), 'coherence')

  /** What `--once --json` would print of the mesh as it is. */
  const seen = async () => {
    const views = await Promise.all(NODES.map(({ name }) => viewOf(join(mesh, name))))
    const running = NODES.map((node, at) => ({ node, view: views[at] }))
    return documentOf({ running } as unknown as LocalMesh, 1)
  }
  const epochOf = async (name: string, height: number) =>
    (await document<EpochDocument>(join(mesh, name), `epochs/show?height=${height}`))?.cid

  describe('that runs on', () => {
    let launcher: ReturnType<typeof launch>
    let running: number[]
    before(async () => {
      await mkdir(join(mesh, 'alpha-1', 'old'), { recursive: true, mode: 0o700 })
      await writeFile(join(mesh, 'mine.txt'), 'mine')
      const held = await Promise.all([holdPort(3333), holdPort(18_789)])
      launcher = launch('--fresh')
      await launcher.until('ready', () => launcher.stderr().includes('ready after'), READY_S * 1000)
      await Promise.all(held.map(({ release }) => release()))
      running = await pids()
    })

    it('tells the progress of its nodes, and then its story, with commands that work', async () => {
      expect(launcher.stderr()).to.match(/\d of 9 nodes are ready/)
      await launcher.until('what is staged', () => launcher.stderr().includes('delta-1 replays 10 % faster'))
      const sights = [
        [/has signed the lock\./, /of the sensors, locked/],
        [/names the dissenter delta-1\./, /^delta-1 .* 6[56][.\d]* a minute/m],
        [/weather\.csv is private, with [23] copies\./, /alpha-2/],
        [/sources\.md is shared, and beta has read it\./, /^name +sources\.md +beta/m],
        [/The glyph Box is signed and pinned\./, /Four sides of four seconds/],
        [/A memory snapshot keeps that moment\./, /^verified: +yes/m],
      ]
      for (const [text, shown] of sights) {
        const told = new RegExp(`${text.source}\\s+npx kairos --path \\S+ (.+)\\n`)
        const [, command] = await launcher.until(text.source, () => told.exec(launcher.stdout()) ?? undefined)
        await eventually(command, async () => shown.test((await stage.kairos('m/alpha-1', command.split(' '))).stdout))
      }
      await launcher.until('the count', () => /^T_global 0\.7\d locked.* 3 of 4 operators/m.test(launcher.stdout()))
    })

    it('keeps each pin from the cells with which it is not shared', async () => {
      const isKeptFrom = async (pin: string, reader: string) => {
        const { cid } = JSON.parse(await stage.did('m/alpha-1', ['pin', 'status', pin, '--json']))
        expect((await stage.kairos(`m/${reader}`, ['cat', cid])).stderr, pin).to.include('E_CONTENT_NOT_FOUND')
      }
      await Promise.all([isKeptFrom('weather.csv', 'beta-1'), isKeptFrom('sources.md', 'gamma-1')])
    })

    it('is nine nodes of four operators; taken ports are replaced, and what is not its own stays', async () => {
      const says = (text: RegExp, ...args: string[]) =>
        eventually(args.join(' '), async () => text.test((await stage.kairos('m/alpha-1', args)).stdout))
      await says(/ done /, 'job', 'ls')
      await says(/breath/, 'function', 'ls')
      await says(/example site/, 'gateway', 'ls')
      await says(/in sync[^]*beta: held/, 'folder', 'status', 'example-folder', '--wait')
      for (const name of ['temperature', 'pressure'])
        await eventually(`another cell exports each ${name} of the year`, async () => {
          const { stdout } = await stage.kairos('m/beta-1', ['signal', 'export', name])
          return stdout.trimEnd().split('\n').length === 1 + HOURS
        })
      // The cell releases earlier roots of the folder in the background, so all counts must come from one look.
      const agreedIn = ({ nodes }: typeof first, cell: string) =>
        nodes.find(({ name }) => name === `${cell}-1`)?.pins?.agreed
      first = await eventually('alpha and beta hold the glyphs and the examples', async () => {
        const now = await seen()
        const holders = now.nodes.filter(({ role, cell }) => role === 'full' && (cell === 'alpha' || cell === 'beta'))
        const isHeld = holders.every(({ cell, pins }) => {
          const agreed = agreedIn(now, cell)
          return pins?.underWay === 0 && pins.agreed === agreed && pins.pinned === agreed
        })
        return isHeld && now
      })
      const [held, hosted] = [agreedIn(first, 'alpha'), agreedIn(first, 'beta')]
      expect(hosted).to.be.above(0)
      expect(held).to.be.above(GLYPHS)
      firstEpoch = await epochOf('alpha-1', 1)
      expect(first.meshId).to.match(/^bafy/)
      expect(first.nodes.map(({ name, role, cell }) => [name, role, cell])).to.deep.equal(
        NODES.map(({ name, role, cell }) => [name, role, cell]),
      )
      expect([running.length, new Set(first.nodes.map(({ peerId }) => peerId)).size]).to.deep.equal([9, 9])
      for (const { name, role, cell, peers, coherence, pins } of first.nodes) {
        const pinned = role === 'full' ? ({ alpha: held, beta: hosted }[cell] ?? 0) : 0
        const agreed = role === 'full' ? pinned : null
        if (role === 'relay') expect(pins, name).to.equal(null)
        else if (cell === 'gamma' || cell === 'delta') expect(pins.agreed, `the readings of ${name}`).to.be.above(0)
        else expect(pins, name).to.deep.include({ agreed, pinned, underWay: 0, failed: 0 })
        expect(peers, name).to.be.at.least(role === 'light' ? 1 : 7)
        if (role === 'witness' || role === 'relay') expect(coherence, name).to.equal(null)
        else expect(coherence, name).to.include.keys('t', 'magnitudeSquared', 'collapsed', 'falseAlarm')
      }
      expect(first.nodes.map(({ api }) => api)).to.not.include('http://127.0.0.1:3333')
      expect(first.global).to.have.keys('t', 'magnitudeSquared', 'collapsed')
      expect(first.cells.map(({ name }) => name)).to.have.members(['alpha', 'beta', 'gamma', 'delta'])
      for (const { name, leader, term, commitIndex } of first.cells) {
        expect(leader).to.match(new RegExp(`^${name}-\\d$`))
        expect([term, commitIndex], name).to.satisfy((numbers: number[]) => numbers.every((number) => number > 0))
      }
      const { height, finalizedMs, t, ...chain } = first.chain as ChainView
      expect(chain).to.include({ validators: 6, operators: 4 }).and.have.any.keys('collapsed', 'magnitudeSquared')
      expect([height > 0, t?.length, finalizedMs!.p50 > 0 && finalizedMs!.p50 <= finalizedMs!.p99]).to.deep.equal([
        true,
        2,
        true,
      ])
      // --fresh removes what is its own, and nothing else.
      expect(existsSync(join(mesh, 'alpha-1', 'old'))).to.equal(false)
      expect(await readFile(join(mesh, 'mine.txt'), 'utf8')).to.equal('mine')
    })

    it('goes on with its record, which is the same on every node that keeps it', async () => {
      const next = (first.chain as ChainView).height + 1
      const keepers = NODES.filter(({ role }) => role !== 'relay')
      const cids = keepers.map(({ name }) => eventually(`${name} has epoch ${next}`, () => epochOf(name, next)))
      expect(new Set(await Promise.all(cids)).size).to.equal(1)
    })

    it('cannot be started a second time, not even with --fresh', async () => {
      const { code, stderr } = await launch('--once', '--fresh').end
      expect(code).to.equal(4)
      expect(stderr).to.match(/a local mesh is running in .* \(alpha-1 has pid \d+\)/)
    })

    it('becomes phase-locked, and delta-1 dissents', async () => {
      const collapsed = await eventually('a collapse of the mesh that delta-1 stands apart from', async () => {
        const global = (await coherenceOf('witness'))?.global
        return global?.collapsed === true && global.dissenters.includes('delta-1') && global
      })
      expect(collapsed.weightAgreeing).to.be.within(2 / 3, 9 / 12)
      expect(collapsed.falseAlarm).to.be.lessThan(1e-3)
    })

    it('weighs the light node as a site of its cell; roles without a transducer hear all and say nothing', async () => {
      for (const name of ['witness', 'relay', 'light', 'alpha-2']) {
        const rows = await eventually(`${name} weighs seven sites`, async () => {
          const { reports = [] } = (await coherenceOf(name)) ?? {}
          return reports.filter(({ weight }) => weight > 0).length === 7 && reports
        })
        const weights = Object.fromEntries(rows.map((row) => [row.name, row.weight]))
        const alpha = { 'alpha-1': 0.75, 'alpha-2': 0.75, 'alpha-3': 0.75, light: 0.75 }
        expect(weights, name).to.deep.equal({ ...alpha, 'beta-1': 3, 'gamma-1': 3, 'delta-1': 3 })
      }
    })

    it('computes T_global from the reports alone, the same bits on every node', async () => {
      const seen = new Map<string, string>()
      let shared = 0
      await eventually('two nodes that hold the same reports', async () => {
        for (const { name } of NODES) {
          const view = await coherenceOf(name)
          if (view === undefined) continue
          const { re, im } = weightedSum(withSilent(view.reports))
          expect(view.global.t.map(quantise), name).to.deep.equal([re, im])
          const held = JSON.stringify(view.reports.map((row) => [row.peerId, row.weight, row.t]).sort())
          const other = seen.get(held)
          if (other !== undefined) shared += 1
          expect(JSON.stringify(view.global.t), name).to.equal(other ?? JSON.stringify(view.global.t))
          seen.set(held, JSON.stringify(view.global.t))
        }
        return shared > 0
      })
    })

    it('goes on when a node is killed: it says so, the others show it stale and its weight is missing', async () => {
      process.kill((await pidOf(join(mesh, 'gamma-1')))!, 'SIGKILL')
      await eventually('the launcher says it', () => launcher.stderr().includes('gamma-1 ended (SIGKILL)'))
      for (const name of ['alpha-1', 'light', 'witness']) {
        const view = await eventually(`gamma-1 stale on ${name}`, async () => {
          const document = await coherenceOf(name)
          const stale = document?.reports.filter(({ weight }) => weight === 0) ?? []
          return stale.length === 1 && stale[0]!.name === 'gamma-1' && stale[0]!.state === 'stale' && document!
        })
        expect(view.global.weightReporting, name).to.be.closeTo(9 / 12, 1e-9)
        expect(view.reports.find((row) => row.name === 'gamma-1')?.weight, name).to.equal(0)
      }
    })

    it('ends all at Ctrl-C, also when one has died', async () => {
      // A terminal signals the whole group.
      process.kill(-launcher.child.pid!, 'SIGINT')
      expect((await launcher.end).code).to.equal(0)
      expect(await allGone(running)()).to.equal(true)
    })
  })

  describe('started again in its directories', () => {
    it('has its identities and its record, and ends when it is interrupted, ready or not', async () => {
      // As kill -9 leaves it.
      await writeFile(join(mesh, 'alpha-1', 'lock'), '4194304 of-no-process')
      const launcher = launch()
      const path = join(mesh, 'alpha-1')
      const id = await launcher.until('alpha-1 answers', () => document<{ peerId: string; meshId: string }>(path, 'id'))
      expect(id).to.include({ peerId: first.nodes[0]!.peerId, meshId: first.meshId })
      expect(await epochOf('alpha-1', 1)).to.equal(firstEpoch)
      const running = await pids()
      launcher.child.kill('SIGINT')
      expect((await launcher.end).code).to.be.oneOf([0, 130])
      expect(await allGone(running)()).to.equal(true)
    })

    it('compares its seven sites at another speed', async () => {
      const launcher = launch('--speed', '400')
      const isCompared = async () => {
        const signal = await document(join(mesh, 'alpha-1'), 'signals/weather')
        return signal?.compared === 7 && Math.round(signal.rhythmHz) === 30
      }
      await launcher.until('all are compared', isCompared, READY_S * 1000)
      launcher.child.kill('SIGINT')
      expect((await launcher.end).code).to.be.oneOf([0, 130])
    })
  })

  describe('cut short, before any node runs', () => {
    before(() => void (mesh = stage.path('cut')))

    const cut = async (args: string[], after?: (launcher: RunningProcess) => unknown): Promise<Ended> => {
      const launcher = launch(...args)
      await after?.(launcher)
      const ended = await launcher.end
      expect(await allGone(await pids())()).to.equal(true)
      return ended
    }

    it('5, with the reasons, when it is not ready in time', async () => {
      const { code, stdout, stderr } = await cut(['--once', '--json', '--fresh', '--timeout', '0.1'])
      expect([code, stdout]).to.deep.equal([5, ''])
      expect(stderr).to.match(/not ready after 0\.1 s: alpha-1 is still starting/)
    })

    it('130 when it is interrupted before it is ready', async () => {
      await rm(mesh, { recursive: true })
      const { code, stdout } = await cut(['--once', '--json', '--fresh'], async (launcher) => {
        await launcher.until('it prepares the nodes', () => existsSync(join(mesh, 'alpha-1')))
        launcher.child.kill('SIGINT')
      })
      expect([code, stdout]).to.deep.equal([130, ''])
    })

    it('6 for a directory that cannot be one, 128 for an invalid option', async () => {
      await writeFile(stage.path('file'), '')
      const unusable = await launch('--once', '--path', stage.path('file')).end
      expect(unusable.code).to.equal(6)
      expect(unusable.stderr)
        .to.contain(stage.path('file'))
        .and.match(/\n {2}.*--path/)
      const unknown = await launch('--wonce').end
      expect(unknown.code).to.equal(128)
      expect(unknown.stderr).to.contain('--once')
      expect((await launch('--speed', 'fast').end).code).to.equal(128)
    })
  })
})

/** What a node weighs: the rows, and the silent rest of the weight as zero. */
function withSilent(rows: ReportRow[]) {
  const parts = 720_720
  const reports = rows.map(({ peerId, weight, t: [re, im] }) => ({
    peer: peerId,
    weight: Math.round(weight * parts),
    t: { re: quantise(re), im: quantise(im) },
  }))
  const silent = TOTAL_WEIGHT * parts - reports.reduce((sum, { weight }) => sum + weight, 0)
  return [...reports, { peer: '', weight: silent, t: { re: 0, im: 0 } }]
}
