import { expect } from 'chai'
import type { Io } from '../../../node/base/cli/io.ts'
import { awaitReady } from '../../../node/ops/admin/bring-up.ts'
import { describeUp, type UpDocument } from '../../../node/ops/admin/up-text.ts'

describe('what up says', () => {
  it('names the new node in the next step, so that no other node invites', () => {
    const created = {
      outcome: 'created',
      role: 'full',
      runs: 'background',
      ready: true,
      reasons: [],
      scope: null,
    } as UpDocument
    expect(describeUp(created, [], 'kairos --path desk').at(-1)).to.equal('Next: kairos --path desk invite')
  })

  it('names each reason for which it waits, and a falling count only once', async () => {
    const answers = [['box is away'], ['20 epochs behind'], ['9 epochs behind'], []]
    const waits: string[] = []
    const waitFor: Io['waitFor'] = (what, work) => (waits.push(what), work)
    const io = { waitFor, signal: new AbortController().signal } as Io
    expect((await awaitReady(io, async () => ({ reasons: answers.shift()! }))).reasons).to.eql([])
    expect(waits).to.eql(['the node to be ready (box is away)', 'the node to be ready (20 epochs behind)'])
  })
})
