import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { RealCell } from '../helpers/cell/cell.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { document, eventually } from '../helpers/processes.ts'

const FULL_NODES = ['a', 'b', 'c']

describe('the pins of a light node', () => {
  let cell: RealCell
  after(() => cell.close())

  it('go to the next full node when a connected one does not answer', async function () {
    this.timeout(600_000)
    cell = await RealCell.of(3, { apart: true })
    const nodes = new PinNodes(cell.stage)
    await cell.enter('light', (await cell.stage.did('a', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim())
    await cell.stage.run('light')
    const cid = await nodes.add('a', randomBytes(1000), { pin: true, wait: true })
    // The test cannot know which node is asked first, so each is frozen in turn. A frozen node keeps its connections.
    for (const name of FULL_NODES) {
      await eventually('the light node is connected to all full nodes', async () => {
        const status = await document<{ peers: { connected: number } }>(cell.stage.path('light'), 'status')
        return status?.peers.connected === FULL_NODES.length
      })
      await cell.leader()
      process.kill(cell.pid(name), 'SIGSTOP')
      try {
        expect(await nodes.get('light', cid), `while ${name} is frozen`).to.include({ cid })
      } finally {
        process.kill(cell.pid(name), 'SIGCONT')
      }
    }
  })
})
