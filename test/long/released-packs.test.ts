import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { expect } from 'chai'
import { directorySize } from '../../node/base/storage/directory-size.ts'
import { RealCell } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { LONGEST_START_MS } from '../helpers/processes.ts'

const UPGRADED = { bin: undefined }

describe('the small blocks of release 0.6.0 and of this one', function () {
  this.timeout(8 * LONGEST_START_MS)
  let old: Checkout | undefined
  let cell: RealCell | undefined
  after(async () => {
    await cell?.close()
    await old?.remove()
  })

  it('are read by both until there are packs, and are then refused, backed up and collected', async function () {
    old = await Checkout.of('0ff44b8')
    if (old === undefined) this.skip()
    cell = await RealCell.open({ apart: true, bin: old.bin })
    const { stage } = cell
    const [nodes, pins] = [new PinNodes(stage), new Map<string, Buffer>()]
    async function add(megabytes: number): Promise<void> {
      const bytes = randomBytes(megabytes * 1e6)
      pins.set(await nodes.add('a', bytes, { pin: true, wait: true, chunker: 'size-32768' }), bytes)
    }
    async function expectPins(name = 'a'): Promise<void> {
      for (const [cid, bytes] of pins) expect(bytes.equals(await nodes.cat(name, cid))).to.equal(true)
    }
    await cell.found('a')
    await add(10)
    for (const program of [UPGRADED, {}, UPGRADED]) {
      await cell.end('a')
      await cell.run('a', program)
      await add(1)
      await expectPins()
    }
    for (const megabytes of [10, 10]) await add(megabytes)
    await cell.kill('a')
    expect(String(await cell.run('a').catch((error) => error))).to.include('E_DATA_VERSION')
    await cell.run('a', UPGRADED)
    await expectPins()

    await stage.did('a', ['backup', '--secrets', '--content', '-o', stage.path('backup')])
    for (const cid of pins.keys()) await stage.did('a', ['pin', 'rm', cid])
    await stage.did('a', ['repo', 'gc'])
    expect(await directorySize(stage.path('a', 'blocks'))).to.be.below(1e6)
    await cell.end('a')
    await stage.did('restored', ['restore', stage.path('backup')])
    expect(existsSync(stage.path('restored', 'blocks', 'packs'))).to.equal(true)
    await stage.runApart('restored')
    await expectPins('restored')
  })
})
