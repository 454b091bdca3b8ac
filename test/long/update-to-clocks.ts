// A part of `update-released.test.ts`, which is the one file of its tier that may build a release.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import type { EpochDocument } from '../../node/app/start/operations.ts'
import { version } from '../../node/base/host/version.ts'
import type { UpdateDocument } from '../../node/ops/update/routes.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { Checkout } from '../helpers/checkout.ts'
import { document, eventually, LONG_WORK, LONGEST_START_MS, type Stage } from '../helpers/processes.ts'
import { UpdateLoad } from '../helpers/update-load.ts'
import { buildReleaseOnce } from '../helpers/update-mesh.ts'

const NODES = ['alpha', 'beta', 'laptop']
const ENV = { KAIROS_UPDATE_METHOD: 'launcher', KAIROS_SIGNAL_SOURCE: 'none' }
const CLOCKS = 'validator move policy clocks=on'
/** More than the small blocks with which a node begins its packs. */
const BULK_BYTES = 9e6

export function describeUpdateToClocks(): void {
  describe('a mesh of release 69ccb81 with packs that updates itself to this checkout under load', function () {
    this.timeout(LONG_WORK.timeoutMs)
    const loads = new Map<string, UpdateLoad>()
    let old: Checkout | undefined
    let mesh: Operators
    let stage: Stage
    let cid: string
    /** What 0.7.0 has proved: an epoch, and a series. */
    let proved: { epoch: string; csv: string }

    /** Runs a command with the installed program, which is the old one. */
    const installed = (node: string, line: string, ...paths: string[]): Promise<string> =>
      stage.did(node, [...line.split(' '), ...paths], { bin: old!.bin, ...LONG_WORK })
    /** Repeats a command that fails while a busy node is late. */
    const soon: typeof installed = (...args) =>
      eventually(args[1], () => installed(...args).catch(() => undefined)).catch(() => installed(...args))
    const run = (node: string) => mesh.runApart(node, ENV, old!.bin)

    async function runs(node: string, release: string, isOnTrial = false): Promise<void> {
      const look = async (): Promise<boolean> => {
        const running = (await document<UpdateDocument>(stage.path(node), 'update'))?.running
        return running?.version === release && running.isOnTrial === isOnTrial
      }
      await eventually(`${node} runs ${release}`, look, 4 * LONGEST_START_MS)
    }

    async function expectClocksRefused(named: string): Promise<void> {
      await eventually(`alpha names ${named}`, async () => {
        const { code, stderr } = await stage.kairos('alpha', CLOCKS.split(' '))
        expect(code).not.to.equal(0)
        return stderr.replaceAll(/\s+/g, ' ').includes(`read this motion: ${named}`)
      })
    }

    async function expectNothingLost(): Promise<void> {
      await Promise.all(NODES.map((node) => loads.get(node)!.expectNothingLost(node === 'laptop' ? 'alpha' : node)))
    }

    async function found(): Promise<void> {
      for (const node of NODES) stage.programs.set(node, { bin: old!.bin })
      await mesh.found(['alpha', 'beta'], 1000, [], '--idle-epoch', '5s')
      await Promise.all(['alpha', 'beta'].map(run))
      await mesh.reach(1, ['alpha', 'beta'])
      await mesh.join('laptop', 'alpha', 'full', '--sleeps')
      await run('laptop')
      stage.programs.clear()
      for (const node of NODES) {
        await soon(node, 'signal add home --push --series --keep 30d')
        await soon(node, 'signal add power --push --level --keep 30d')
        loads.set(node, new UpdateLoad(stage, node))
      }
      await loads.get('alpha')!.addBlocks(BULK_BYTES)
      await Promise.all(NODES.map((node) => loads.get(node)!.goesOn()))
      for (const node of ['alpha', 'laptop'])
        await eventually(`${node} has packs`, () => existsSync(stage.path(node, 'blocks', 'packs')))
    }

    async function proveWithOld(): Promise<void> {
      await installed('alpha', 'epoch export latest -o', stage.path('before.epoch'))
      await soon('alpha', 'signal prove home --where room=hall -o', stage.path('before.proof'))
      const { epoch } = JSON.parse(await installed('beta', 'epoch verify --json', stage.path('before.epoch')))
      proved = { epoch: epoch.cid, csv: await installed('beta', 'signal verify -o -', stage.path('before.proof')) }
      for (const node of NODES) expect(proved.csv).to.include(`,"${node}",`)
    }

    before(async function () {
      old = await Checkout.of('69ccb81')
      if (old === undefined) return this.skip()
      const built = await buildReleaseOnce()
      mesh = await Operators.open()
      stage = mesh.stage
      await stage.keeping(async () => {
        await found()
        await proveWithOld()
        await installed('alpha', 'backup --secrets --content -o', stage.path('before.backup'))
        for (const node of NODES) await installed(node, 'update trust', join(built, 'keys/root.json'))
        cid = (await installed('alpha', 'add -r -Q', join(built, 'release'))).trim()
      })
    })
    afterEach(function () {
      stage?.tested(this.currentTest)
    })
    after(async () => {
      await Promise.all(loads.values().map((load) => load.stop()))
      await mesh?.close()
    })

    it('tries the release and goes back to 0.7.0, which has all that was acknowledged', async () => {
      await installed('alpha', `update apply ${cid} --trial 1h`)
      await runs('alpha', version().version, true)
      await loads.get('alpha')!.addBlocks(BULK_BYTES)
      await loads.get('alpha')!.goesOn()
      await installed('alpha', 'update rollback')
      await runs('alpha', '0.7.0')
      await expectNothingLost()
    })

    it('confirms the release at one operator after the other, and refuses clocks while a member sleeps', async () => {
      await mesh.end('laptop')
      await installed('alpha', `update apply ${cid}`)
      await expectClocksRefused('beta')
      await installed('beta', `update apply ${cid}`)
      await expectClocksRefused('laptop')
    })

    it('updates the sleeping member when it returns, and signs the clocks after the motion', async () => {
      await run('laptop')
      for (const node of NODES) await runs(node, version().version)
      expect(await installed('alpha', 'coherence')).to.include(CLOCKS)
      const { id } = JSON.parse(await soon('alpha', `${CLOCKS} --json`))
      await soon('beta', `validator vote ${id}`)
      for (const node of NODES)
        await eventually(`${node} shows the signed clocks`, async () =>
          /^T_global +1\.00 +locked, with 2 of 2 operators in step/m.test(await installed(node, 'coherence')),
        )
    })

    it('verifies the proofs and the backup from before, and has lost nothing', async () => {
      const { meshId } = await stage.json<{ meshId: string }>('alpha', ['id'])
      await installed('beta', 'epoch export latest -o', stage.path('after.epoch'))
      for (const [node, ...trust] of [['alpha'], ['laptop'], ['stranger', '--genesis', meshId]] as const) {
        const verify = (file: string): string[] => ['verify', stage.path(file), ...trust]
        const epochOf = async (file: string): Promise<EpochDocument> =>
          (await stage.json<{ epoch: EpochDocument }>(node, ['epoch', ...verify(file)])).epoch
        expect((await epochOf('before.epoch')).cid).to.equal(proved.epoch)
        expect((await epochOf('after.epoch')).clocks).to.include({ isLocked: true })
        expect(await stage.did(node, ['signal', ...verify('before.proof'), '-o', '-'])).to.equal(proved.csv)
      }
      await stage.did('stranger', ['backup', 'verify', stage.path('before.backup')])
      await expectNothingLost()
      await loads.get('laptop')!.expectNothingLost('laptop')
      await Promise.all(NODES.map((node) => soon(node, 'doctor')))
    })
  })
}
