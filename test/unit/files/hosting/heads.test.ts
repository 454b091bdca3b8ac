import { expect } from 'chai'
import { objectionTo } from '../../../../node/files/hosting/guest-edit.ts'

describe('the heads that a host accepts', () => {
  const key = new Uint8Array(32)
  const newest = { key: '00'.repeat(32), version: 'v', list: 2, listHash: 'second', sequence: 10, at: 0 }
  const objection = (lists: string[], sequence: number, own = key) =>
    objectionTo({ key: own, version: 'w', lists, sequence }, newest)

  it('include later ones, and any under a list that descends from its own', () => {
    expect(objection(['first', 'second'], 11)).to.equal(undefined)
    expect(objection(['first', 'second', 'third'], 3)).to.equal(undefined)
  })

  it('exclude an older head, an older or forked list, and another recovery key', () => {
    expect(objection(['first', 'second'], 9)).to.include('newer head')
    expect(objection(['first'], 99)).to.include('newer access list')
    expect(objection(['first', 'fork', 'third'], 99)).to.include('does not descend')
    expect(objection(['first', 'second'], 11, new Uint8Array(32).fill(1))).to.include('another recovery key')
  })
})
