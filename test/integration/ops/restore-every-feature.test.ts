import assert from 'node:assert/strict'
import { cp, rename, rm } from 'node:fs/promises'
import { FEATURES } from '../../../node/features.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { selfMadeHttps } from '../../helpers/network/https.ts'
import { freePort } from '../../helpers/ports.ts'
import { Cell } from '../../helpers/restore/cell.ts'
import { DATA, WITHOUT_DATA } from '../../helpers/restore/features.ts'
import { Receiver } from '../../helpers/servers/receiver.ts'

const BACKUPS = ['', '--no-content', '--no-secrets', '--no-secrets --no-content']
const KINDS = [{ flags: '--no-secrets', isKeyGiven: true }, ...BACKUPS.map((flags) => ({ flags, isKeyGiven: false }))]

describe('a cell with the data of every feature', function () {
  this.timeout(240_000)
  let mesh: Operators
  let cell: Cell
  let env: NodeJS.ProcessEnv
  const backupOf = (flags: string) => cell.path(`backup${flags.replaceAll(' ', '')}`)
  const copy = async (from: string, to: string) => {
    await rm(cell.path(to), { recursive: true, force: true })
    await cp(cell.path(from), cell.path(to), { recursive: true, preserveTimestamps: true })
  }

  before(async () => {
    mesh = await Operators.open()
    const site = await selfMadeHttps(mesh.stage.path('site'))
    cell = new Cell(mesh, await Receiver.open(), site)
    env = { KAIROS_GATEWAY_PORT: String(await freePort()) }
    await mesh.stage.keeping(async () => {
      await mesh.found(['desk', 'friend'])
      const https = { url: site.origin, host: site.address, tls: { cert: site.certFile, key: site.keyFile } }
      await cell.did(`config set https ${JSON.stringify(https)}`)
      await Promise.all([mesh.run('desk', env), mesh.run('friend')])
      await mesh.reach(2, ['desk', 'friend'])
      for (const { fill } of Object.values(DATA)) await fill?.(cell)
      await cell.did(`key export -o ${cell.path('desk.key')}`)
      for (const flags of BACKUPS) await cell.did(`backup -o ${backupOf(flags)} ${flags}`.trim())
      for (const { later } of Object.values(DATA)) await later?.(cell)
      await mesh.stage.stopAllBut([])
      for (const name of ['friend', 'docs']) await copy(name, `${name}-saved`)
    })
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(async () => {
    cell.receiver.close()
    await mesh.close()
  })

  it('has an entry for each feature', () => {
    const names = FEATURES.map(({ name }) => name)
    assert.deepEqual(
      [...Object.keys(DATA), ...WITHOUT_DATA].sort(),
      names.sort(),
      'see test/helpers/restore/features.ts',
    )
  })

  it('names the files that its configuration needs and the new machine lacks', async () => {
    await rename(cell.path('site'), cell.path('site-away'))
    const { stderr } = await mesh.stage.kairos('elsewhere', ['restore', backupOf(''), '-q'])
    await rename(cell.path('site-away'), cell.path('site'))
    assert.match(
      stderr,
      /https\.tls\.cert names .*cert\.pem, which is not on this machine.*config set https\.tls\.cert/,
    )
  })

  for (const { flags, isKeyGiven } of KINDS)
    describe(`is restored from a backup with ${flags || 'no flags'}${isKeyGiven ? ' and an exported key' : ''}`, () => {
      before(async () => {
        const stores = !flags.includes('--no-secrets')
        cell.has = { key: stores || isKeyGiven, stores, content: !flags.includes('--no-content') }
        await rm(cell.path('desk'), { recursive: true })
        for (const name of ['friend', 'docs']) await copy(`${name}-saved`, name)
        const key = isKeyGiven ? ['--key', cell.path('desk.key')] : []
        const { code, stderr } = await mesh.stage.kairos('desk', ['restore', backupOf(flags), ...key])
        assert.equal(code, 0, stderr)
        cell.notes = stderr
        await Promise.all([mesh.run('desk', env), cell.has.key && mesh.run('friend')])
        await cell.says('members ls', /voter/)
        cell.wasTold(/share\s+confirm/)
        cell.made.confirmed = await cell.did('share confirm')
      })
      after(() => mesh.stage.stopAllBut([]))

      for (const [name, { use }] of Object.entries(DATA))
        it(`${name} works, or the way out was named and helps`, () => use(cell))
    })
})
