import { expect } from 'chai'
import { openEmbedded } from '../helpers/embedded.ts'
import { eventually } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

describe('OrbitDB on the Helia of two members', () => {
  let mesh
  const [running, errors] = [{}, []]
  after(async () => {
    for (const orbit of Object.values(running)) await orbit.stop()
    await mesh?.close()
  })

  it('replicates a database in both directions, and catches up after a restart and a collection', async () => {
    // OrbitDB imports it-drain without depending on it.
    const { load } = await installPackages('@orbitdb/core@4.0.0', 'it-drain@3.0.12')
    const { createOrbitDB, IPFSAccessController } = await load('@orbitdb/core')
    mesh = await openEmbedded()
    async function open(id, ipfs, ...database) {
      running[id] = await createOrbitDB({ ipfs, id, directory: mesh.stage.path(`orbit-${id}`) })
      const opened = await running[id].open(...database)
      opened.events.on('error', (error) => errors.push(error))
      return opened
    }
    const holds = (database, ...values) =>
      eventually(
        `the database has ${values}`,
        async () => `${(await database.all()).map(({ value }) => value)}` === `${values}`,
      )

    const helia = await mesh.join('ada')
    const ada = await open('ada', helia, 'log', { AccessController: IPFSAccessController({ write: ['*'] }) })
    for (const value of ['a', 'b']) await ada.add(value)
    const ben = await open('ben', await mesh.join('ben'), ada.address)
    await holds(ben, 'a', 'b')
    await ben.add('c')
    await holds(ada, 'a', 'b', 'c')

    await running.ben.stop()
    await mesh.nodes.ben.stop()
    for (const value of ['d', 'e']) await ada.add(value)
    await helia.gc()
    await holds(await open('ben', await mesh.start('ben'), ada.address), 'a', 'b', 'c', 'd', 'e')
    expect(errors).to.eql([])
  })
})
