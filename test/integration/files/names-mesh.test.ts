import { expect } from 'chai'
import { readFile, writeFile } from 'node:fs/promises'
import { parseCid, verifyName } from '../../../node/app/library/verify.ts'
import type { NodeDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

/** Nothing but a name is to be attested. */
const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }

describe('names of another cell of the mesh', () => {
  let mesh: Operators
  const did = async (node: string, ...args: string[]): Promise<string> => (await mesh.stage.did(node, args)).trim()
  const refused = async (node: string, ...args: string[]) => {
    const { code, stderr } = await mesh.stage.kairos(node, args)
    expect(code).not.to.equal(0)
    return stderr
  }
  const cidOf = (node: string, name: string): Promise<string | undefined> =>
    mesh.stage.kairos(node, ['name', 'get', name]).then(({ code, stdout }) => (code === 0 ? stdout.trim() : undefined))

  let site: string
  let next = ''
  /** Epochs are pinned too. */
  const pinned = async (): Promise<string[]> =>
    (await did('beta', 'pin', 'ls', '-q')).split('\n').filter((cid) => [site, next].includes(cid))

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 300)
    for (const name of ['alpha', 'beta']) await mesh.run(name, SILENT)
    await mesh.join('guest', 'alpha', 'light')
    await mesh.run('guest', SILENT)
    await mesh.reach(2, ['alpha', 'beta', 'guest'])
    await writeFile(mesh.stage.path('index.html'), 'hello')
    site = await did('alpha', 'add', '--no-pin', '-Qw', mesh.stage.path('index.html'))
    await did('alpha', 'name', 'set', 'taxes', site)
    await did('alpha', 'name', 'set', 'site', site, '--share', 'beta')
    await eventually('beta knows the name', async () => (await cidOf('beta', 'alpha/site')) === site)
  })
  after(() => mesh.close())

  it('are found from everywhere, and stand wherever a CID may', async () => {
    expect(await did('beta', 'cat', '@alpha/site/index.html')).to.equal('hello')
    expect(await did('alpha', 'cat', '@alpha/site/index.html')).to.equal('hello')
    expect(await did('guest', 'cat', '@site/index.html'), 'on a light node of the cell').to.equal('hello')
    expect(await did('beta', 'query', 'names', '--all', '--json')).to.include('"name":"site"')
    expect(await refused('beta', 'name', 'get', 'alpha/sight')).to.include('E_NAME_UNKNOWN')
    expect(await refused('beta', 'name', 'get', 'gamma/site')).to.include('the cells are alpha, beta')
    expect(await refused('beta', 'name', 'set', 'alpha', site)).to.include('alpha is the name of a cell')
  })

  it('stay in their cell until they are shared, and so do their IPNS records', async () => {
    const refusal = async (name: string) =>
      (await refused('beta', 'name', 'get', `alpha/${name}`)).replaceAll(name, 'N')
    expect(await refusal('taxes'))
      .to.equal(await refusal('missing'))
      .and.include('shares a name with')
    expect(await did('beta', 'query', 'names', '--all', '--json')).not.to.include('taxes')
    expect(await cidOf('guest', 'taxes')).to.equal(site)
    const [shared, own] = [
      await did('alpha', 'name', 'publish', 'site'),
      await did('alpha', 'name', 'publish', 'taxes'),
    ]
    expect([await cidOf('beta', shared), await cidOf('beta', own), await cidOf('guest', own)]).to.deep.equal([
      site,
      undefined,
      site,
    ])
    await did('alpha', 'name', 'set', 'taxes', '@taxes', '--share', 'mesh')
    expect(await cidOf('beta', 'alpha/taxes')).to.equal(site)
    expect(await did('alpha', 'share', 'ls')).to.match(/name +taxes +mesh/)
    await did('alpha', 'name', 'rm', 'taxes')
    await did('alpha', 'name', 'set', 'taxes', site)
    expect(await did('alpha', 'share', 'ls')).not.to.match(/name +taxes/)
  })

  it('are proved to a stranger by a file', async () => {
    const file = mesh.stage.path('site.proof')
    await did('beta', 'name', 'prove', 'alpha/site', '-o', file)
    const { meshId } = JSON.parse(await did('beta', 'id', '--json')) as NodeDocument
    const bytes = new Uint8Array(await readFile(file))
    const trust = { mesh: parseCid(meshId), now: Date.now() }
    const { cell, name, versions } = verifyName(bytes, trust)
    expect([cell, name, versions[0].cid]).to.deep.equal(['alpha', 'site', site])
    expect(await did('stranger', 'name', 'verify', file, '--genesis', meshId)).to.include(site)

    const forged = Buffer.from(bytes)
    expect(forged.toString('latin1')).not.to.match(/taxes|pin\//)
    forged[forged.indexOf(site) + 20]! ^= 1
    expect(() => verifyName(forged, trust))
      .to.throw()
      .with.property('code', 'E_LIGHT_PATH')
    const renamed = Buffer.from(bytes)
    renamed.write('sitf', renamed.indexOf('dnamedsite') + 6)
    expect(() => verifyName(renamed, trust)).to.throw()
  })

  it('move on, also after the whole cell was away, and pins of other cells follow them', async () => {
    await did('beta', 'pin', 'add', '@alpha/site', '--follow', '--wait')
    expect(await pinned()).to.deep.equal([site])
    await mesh.end('alpha')
    await mesh.run('alpha', SILENT)
    next = (await mesh.stage.did('alpha', ['add', '--no-pin', '-Q', '-'], { input: 'second' })).trim()
    await did('alpha', 'name', 'set', 'site', next)
    await eventually('beta knows the next version', async () => (await cidOf('beta', 'alpha/site')) === next)
    await eventually('its pin has followed', async () => (await pinned()).join() === next)
  })

  it('leave a follower its version when the share ends, and `doctor` says whom to ask', async () => {
    await did('alpha', 'share', 'rm', 'name', 'site')
    await did('alpha', 'name', 'set', 'site', site)
    const doctor = async () => (await mesh.stage.kairos('beta', ['doctor'])).stdout
    await eventually('beta has noticed', async () => (await doctor()).includes('ask the operator of alpha'))
    expect(await pinned()).to.deep.equal([next])
  })
})
