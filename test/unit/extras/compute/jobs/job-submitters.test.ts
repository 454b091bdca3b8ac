import { expect } from 'chai'
import { withSubmitter } from '../../../../../node/extras/compute/jobs/commands.ts'
import { Submitters } from '../../../../../node/extras/compute/jobs/submitters.ts'
import { initialState } from '../../../../../consensus/cell-state/index.ts'

const token = (subject: string) => ({ name: `token:${subject}`, token: `${subject}/1` })

describe('the submitters of a job', () => {
  it('do not wait for a run that somebody else starts after theirs has ended', () => {
    const list = withSubmitter([], { name: 'owner' }, undefined, false)
    const waiting = (before: object) => withSubmitter(list, token('a'), before, false).map(({ isWaiting }) => isWaiting)
    expect(waiting({})).to.deep.equal([true, true])
    expect(waiting({ end: { state: 'failed' } })).to.deep.equal([false, true])
  })

  it('are bounded, and tokens cannot push the owner out', () => {
    let list = withSubmitter([], { name: 'owner' }, undefined, false)
    for (let count = 0; count < 30; count++) list = withSubmitter(list, token(`t${count}`), {}, false)
    expect([list.length, list[0].name, list.at(-1).name]).to.deep.equal([12, 'owner', 'token:t29'])
  })

  it('are read from the records on a node’s own disk, so that a revocation cancels the job', async () => {
    const [disk, sent] = [new Map([['j', JSON.stringify([{ ...token('a'), isWaiting: true }])]]), []]
    async function submit(request) {
      sent.push(request.type)
      return { ok: true, value: false }
    }
    const node = {
      cellState: {
        tree: initialState().tree,
        isLeader: false,
        submit,
        read: () => Promise.reject(new Error('no quorum')),
      },
      store: () => ({
        entries: () => disk,
        put: async (id, list) => disk.set(id, list),
        del: async (id) => disk.delete(id),
      }),
      load: async () => ({ retain() {}, withdrawalOf: () => 'the token was revoked' }),
    }
    const jobStore = { get() {}, open: () => [{ id: 'j', turn: 1 }] }
    const restarted = new Submitters(node, jobStore)
    await restarted.start()
    // The node has not caught up, so the job's absence proves nothing.
    await restarted.tidy()
    await restarted.cancelWithdrawn()
    expect(sent).to.deep.equal(['job-report'])
    node.cellState.read = async () => {}
    await restarted.tidy()
    expect(disk.size).to.equal(0)
  })
})
