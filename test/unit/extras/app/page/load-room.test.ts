import { expect } from 'chai'
import { loadRoom } from '../../../../../node/extras/app/page/browser/rooms.ts'

describe('loading a room of the page', () => {
  it('imports it once for callers that wait together, and again after a failure', async () => {
    const imports = []
    const load = () => imports[imports.push(Promise.withResolvers()) - 1].promise
    const entry = { path: 'mesh', title: 'Mesh', load }

    const together = Promise.allSettled([loadRoom(entry), loadRoom(entry)])
    expect(imports).to.have.length(1)
    imports[0].reject(new Error('the network has changed'))
    expect((await together).map(({ status }) => status)).to.deep.equal(['rejected', 'rejected'])

    const again = loadRoom(entry)
    imports[1].resolve('the room')
    expect(await again).to.equal('the room')
  })
})
