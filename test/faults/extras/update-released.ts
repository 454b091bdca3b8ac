import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { version } from '../../../node/base/host/version.ts'
import type { UpdateDocument } from '../../../node/extras/ops/update/routes.ts'
import { Checkout } from '../../helpers/checkout.ts'
import { eventually, LONG_WORK } from '../../helpers/processes.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'
import { UpdateCell, UpdateWriters } from '../../helpers/update-cell.ts'

const WRITE_PAUSE_MS = 500

interface Surroundings {
  size?: 2 | 3
  /** Declares further hooks and tests, which run after those of the update. */
  around?(opened: () => { cell: UpdateCell; bin: string }): void
}

/** @param build - makes a root of trust in `keys`, and returns the directory of a release of this checkout */
export function testUpdate(build: (keys: string) => Promise<string>, { size = 3, around }: Surroundings = {}): void {
  describe(`a cell of ${size} on release ${LAST_RELEASE} that updates itself to this checkout under writes`, function () {
    this.timeout(LONG_WORK.timeoutMs)
    this.bail(true)
    let old: Checkout | undefined
    let cell: UpdateCell
    let writers: UpdateWriters
    let release: string
    let pinned: string

    /** Runs a command with the installed program, which is the old one. */
    const installed = (node: string, args: string[], input?: string) =>
      cell.stage.did(node, args, { bin: old!.bin, input, ...LONG_WORK })
    const apply = (...flags: string[]) =>
      installed('a', ['update', 'apply', release, ...flags, ...(size === 2 ? ['--allow-pause'] : [])])
    const height = async () => (await cell.get('a', 'status')).chain.height

    async function expectRunning(expected: string): Promise<void> {
      await cell.whole()
      for (const name of cell.names) {
        const { running } = await cell.get<UpdateDocument>(name, 'update')
        expect(`${running.version}${running.isOnTrial ? ' on trial' : ''}`, name).to.equal(expected)
      }
      const before = await height()
      await eventually('the chain goes on', async () => (await height()) > before)
    }

    before(async function () {
      old = (await Checkout.of(LAST_RELEASE)) ?? this.skip()
      cell = await UpdateCell.open(
        { KAIROS_UPDATE_SETTLE_S: '0' },
        { bin: old.bin, founding: ['--idle-epoch', '2s'], size },
      )
      writers = new UpdateWriters(cell, WRITE_PAUSE_MS)
      const built = await build(cell.stage.path('keys'))
      for (const name of cell.names) await installed(name, ['update', 'trust', cell.stage.path('keys/root.json')])
      release = (await installed('a', ['add', '-r', '-Q', built])).trim()
    })
    afterEach(function () {
      cell?.stage.tested(this.currentTest)
    })
    after(async () => {
      await writers?.stop()
      await cell?.close()
    })

    it('tries the release, and goes back from it', async () => {
      await apply('--trial', '1h')
      await expectRunning(`${version().version} on trial`)
      pinned = (await installed('c', ['add', '-Q', '-', '--pin', '--wait'], 'added on trial')).trim()
      await installed('a', ['update', 'rollback'])
      await expectRunning(JSON.parse(readFileSync(old!.path('package.json'), 'utf8')).version)
    })

    it('confirms the release', async () => {
      await apply()
      await cell.untilUpdate('a', 'all are up to date', ({ rollout }) =>
        rollout!.members.every(({ step }) => step === 'done'),
      )
      await expectRunning(version().version)
    })

    it('has stopped one node at a time, and has lost nothing that it acknowledged', async () => {
      await writers.stop()
      expect(writers.fewestRunning).to.equal(size - 1)
      expect(writers.acknowledged.length).to.be.above(20)
      for (const name of cell.names) {
        const stored = (await cell.stage.did(name, ['kv', 'ls', 'written/', '--keys-only'])).split('\n')
        expect(stored).to.include.members(writers.acknowledged)
        expect(await cell.stage.did(name, ['cat', pinned])).to.equal('added on trial')
      }
    })

    around?.(() => ({ cell, bin: old!.bin }))
  })
}
