import { expect } from 'chai'
import { RunWriter, type NewBlock } from '../../../../../node/files/content/blocks/run-writer.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { randomBlocks } from '../../../../helpers/content/block-peers.ts'
import { codeThrown } from '../../../../helpers/content/content-node.ts'

describe('a run of blocks whose writes fail', () => {
  it('reports a failed sync before any other failure, and names the blocks that were stored', async () => {
    const failures = [new CodedError('E_DISK_FULL', 'no room'), new CodedError('E_STORAGE_SYNC', 'not kept')]
    const commit = async () => void (failures.length > 0 && (await Promise.reject(failures.shift())))
    const writer = new RunWriter({
      packs: () => ({ totals: { bytes: 0 }, commit }) as never,
      room: { write: (_: number, write: () => unknown) => write() } as never,
      quotaBytes: Infinity,
      onCommitted() {},
      onFailed() {},
    })
    const blocks = [...(await randomBlocks(2, 131_072)), ...(await randomBlocks(1, 10))] as NewBlock[]
    const stored: NewBlock[] = []
    expect(await codeThrown(() => writer.write(blocks, false, stored))).to.equal('E_STORAGE_SYNC')
    expect(stored).to.deep.equal(blocks.slice(2))
  })
})
