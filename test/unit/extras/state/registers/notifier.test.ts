import { expect } from 'chai'
import { Notifier } from '../../../../../node/extras/state/registers/notifier.ts'
import { eventually } from '../../../../helpers/processes.ts'

describe('the event of changed registers', () => {
  it('comes at once for the first change, and once for each space after a burst', async () => {
    const spaces = []
    const notifier = new Notifier({ publish: (_type, { space }) => void spaces.push(space) })
    for (let n = 0; n < 1000; n++) notifier.changed(n % 2 === 0 ? 'crew' : 'plans')
    expect(spaces).to.eql(['crew'])
    await eventually('the burst is reported', () => spaces.length > 1)
    expect(spaces).to.eql(['crew', 'plans', 'crew'])
  })
})
