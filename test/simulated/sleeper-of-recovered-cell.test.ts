import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'
import { processes } from '../simulation/system/process/process.ts'

describe('a laptop whose last leader has started a new generation', function () {
  this.timeout(300_000)

  it('claims no leader, and so does not pause the writes of that generation', async () => {
    const mesh = await Household.open()
    try {
      await mesh.found('desk')
      await mesh.join('laptop', 'desk', '--sleeps')
      await mesh.succeeds('laptop', 'kv', 'set', 'key', 'before')
      await mesh.end('desk')
      // The laptop sleeps meanwhile, because the recovery is refused while it answers.
      const { machine } = [...processes.values()].find((one) => one.machine.name === 'laptop')!
      machine.pause()
      await mesh.did('desk', 'cell', 'recover', '--yes')
      machine.resume()
      await mesh.run('desk')
      await eventually('the desk sees a history without a leader', async () =>
        (await mesh.kairos('desk', 'recover', '--dry-run')).stdout.includes('To bring laptop into this history'),
      )
      await mesh.did('desk', 'kv', 'set', 'key', 'after')
      expect(await mesh.did('desk', 'kv', 'get', 'key')).to.include('after')
    } finally {
      await mesh.close()
    }
  })
})
