import { expect } from 'chai'
import { cp, readFile, rename, rm } from 'node:fs/promises'
import { certificateCodec, plain } from '../../consensus/chain/index.ts'
import { parseCheckpoint, parseCid, verifyExport } from '../../node/app/library/verify.ts'
import { loadRows, openDatabase } from '../../node/base/storage/database.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { untilAttested, untilRecovered } from '../helpers/chain/recovered-mesh.ts'

/** Takes the vote extensions from a node's last epoch, as if it had stopped while it caught up. @returns that height */
async function stripHead(directory) {
  const database = await openDatabase(directory, { onFatal: (error) => expect.fail(error.message) })
  const [key, bytes] = (await Array.fromAsync(database.rows('mesh-certificates!'))).at(-1)
  const certificate = plain(certificateCodec.decode(bytes))
  await loadRows(database, [[key, certificateCodec.encode(certificate)]])
  await database.close()
  return certificate.height
}

describe('the chain of one operator', () => {
  let mesh: Operators
  const did = (name: string, ...args: string[]) => mesh.stage.did(name, args)

  beforeEach(async () => {
    mesh = await Operators.open()
    await mesh.found(['one'], 100)
    await mesh.runApart('one')
    for (const [name, role] of [
      ['two', 'full'],
      ['three', 'full'],
      ['lamp', 'light'],
    ] as const) {
      await mesh.join(name, 'one', role)
      await mesh.run(name)
    }
    await untilAttested(mesh, 'two', 'one', 3)
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
    return mesh.close()
  })

  const remove = (name) =>
    eventually(
      'it is removed',
      async () => (await mesh.stage.kairos('two', ['members', 'rm', name, '--lost'])).code === 0,
    )

  it('continues when the cell removes its only validator, which was killed', async () => {
    await mesh.kill('one')
    await remove('one')
    const { checkpoint } = await untilRecovered(mesh, 1, ['two', 'three', 'lamp'])
    const file = mesh.stage.path('export')
    await did('three', 'epoch', 'export', 'latest', '-o', file)
    expect(await did('three', 'epoch', 'verify', file)).to.match(/break: +the chain halted/)
    const trust = { mesh: parseCid((await mesh.status('two'))!.meshId), now: Date.now() }
    const bytes = await readFile(file)
    expect(() => verifyExport(bytes, trust))
      .to.throw()
      .with.property('code', 'E_LIGHT_RECOVERY')
    const { recoveries } = verifyExport(bytes, { ...trust, checkpoint: parseCheckpoint(checkpoint) })
    expect(recoveries.map(({ acceptedBy }) => acceptedBy)).to.deep.equal(['checkpoint'])
  })

  it('continues when the last epoch that is left has no vote extensions, and only one member has it', async () => {
    await mesh.end('two')
    await mesh.reach((await mesh.chain('one')).height + 2, ['three'])
    await mesh.end('three')
    await mesh.kill('one')
    const last = await stripHead(mesh.stage.path('three', 'mesh', 'chain'))
    await Promise.all([mesh.run('two'), mesh.run('three')])
    await mesh.reach(last - 1, ['two'])
    await remove('one')
    expect(await untilRecovered(mesh, 1, ['two', 'three'])).to.include({ after: last })
  })

  it('builds on such an epoch when its only validator returns from an older copy', async () => {
    const [directory, copy] = [mesh.stage.path('one', 'mesh'), mesh.stage.path('copy')]
    await Promise.all(['one', 'two', 'lamp'].map((name) => mesh.end(name)))
    await cp(directory, copy, { recursive: true })
    await mesh.run('one')
    await mesh.reach((await mesh.chain('one')).height + 3, ['three'])
    await Promise.all([mesh.end('three'), mesh.end('one')])
    const last = await stripHead(mesh.stage.path('three', 'mesh', 'chain'))
    await rm(directory, { recursive: true })
    await rename(copy, directory)
    await mesh.run('three')
    await mesh.run('one')
    await mesh.reach(last + 3, ['one', 'three'])
    const [own, other] = await Promise.all(
      ['one', 'three'].map((name) => mesh.stage.json(name, ['epoch', 'show', String(last)])),
    )
    expect(own.cid).to.be.a('string').and.equal(other.cid)
  })
})
