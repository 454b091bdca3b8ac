import { expect } from 'chai'
import { describeUp, type UpDocument } from '../../../node/ops/admin/up-text.ts'

describe('what up says', () => {
  it('names the new node in the next step, so that no other node invites', () => {
    const created = { outcome: 'created', role: 'full', runs: 'background', ready: true, scope: null } as UpDocument
    expect(describeUp(created, [], 'kairos --path desk').at(-1)).to.equal('Next: kairos --path desk invite')
  })
})
