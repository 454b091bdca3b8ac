import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { erase, findBlock, largeBlocksOf } from '../../helpers/content/rot.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { PinNodes } from '../../helpers/content/pin-nodes.ts'
import { eventually } from '../../helpers/processes.ts'

const PERIOD_S = 3
const FILE_BYTES = 2_500_000

describe('a real node that has lost what it says it holds', () => {
  let cell: RealCell
  let nodes: PinNodes
  before(async () => {
    const env = { KAIROS_PINS_AUDIT_PERIOD_S: String(PERIOD_S), KAIROS_PINS_REPAIR_GRACE_S: '2' }
    cell = await RealCell.of(3, { env })
    nodes = new PinNodes(cell.stage)
  })
  after(() => cell.close())

  it('learns it from a challenge, fetches what it has lost, and is believed again', async () => {
    const liar = 'b'
    const cid = await nodes.add('a', randomBytes(FILE_BYTES), { pin: true, replicationMin: 3, wait: true })
    await eventually('every copy is proven', async () => {
      const { copies } = await nodes.status('c', cid)
      return copies.every(({ proven }) => proven !== null)
    })
    const blocks = largeBlocksOf(cell.stage.path(liar))
    expect(blocks).to.have.length(3)
    blocks.forEach(erase)
    // Nobody reads them but who is challenged.
    await eventually('the blocks are there again', () => blocks.every((one) => findBlock(cell.stage.path(liar), one)))
    const healed = Date.now()
    await eventually('its copy is proven again', async () => {
      const { pinned, copies } = await nodes.status('c', cid)
      const copy = copies.find(({ name }) => name === liar)
      return pinned === 3 && Date.parse(copy?.proven ?? '') > healed
    })
    expect(JSON.stringify(await nodes.verify(liar, false))).to.not.match(/"(missing|damaged)"/)
  })
})
