import { mock } from 'node:test'
import { expect } from 'chai'
import { checkCopies } from '../../../../../node/extras/files/hosting/checks.ts'
import { copies } from '../../../../../node/files/pins/copies/hosted.ts'

describe('the check of hosted copies', () => {
  afterEach(() => mock.restoreAll())

  it('says how to give up a lost copy also while another host is full', async () => {
    const row = (host: string, state: string) => [`cid/${host}`, { isWanted: true, report: { state, message: state } }]
    mock.method(copies, 'entries', () => [row('gone', 'held'), row('beta', 'full')] as never)
    const times = { now: 0, auditPeriodMs: 1, hasLeft: (cell: string) => cell === 'gone' }
    const [finding] = await checkCopies({} as never, times, () => Promise.reject(new Error('not asked')))
    expect(finding!.remedy).to.include('allow more space').and.include('--without gone')
  })
})
