import { expect } from 'chai'
import { cutLeaderOff, itStaysLinearizable, killLeader } from '../../helpers/keys/kv-faults.ts'

const ROUNDS = 3

describe('keys under kills, partitions and snapshots', function () {
  this.timeout(ROUNDS * 180_000)

  itStaysLinearizable(async (run) => {
    const { cell, writesThrough } = run
    // After a restart a log begins at its snapshot, so the killed member can catch up only by installing one.
    async function dropLogs() {
      for (const name of cell.running) {
        await cell.post(name, 'cell/snapshot')
        await cell.kill(name)
        await cell.run(name)
        await writesThrough(cell.running)
      }
    }
    for (let round = 0; round < ROUNDS; round++) {
      await cutLeaderOff(run)
      const killed = await killLeader(run, dropLogs)
      expect((await cell.status(killed)).snapshotIndex).to.be.above(0)
    }
  })
})
