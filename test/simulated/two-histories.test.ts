import { appendFile, readFile, writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('a desktop that yields to the recovery of a laptop', function () {
  this.timeout(300_000)
  let mesh: Household
  let [cid, unpinned, file] = ['', '', '']
  const add = async (at, input) => (await mesh.stage.did(at, ['add', '-', '-Q', '--pin'], { input })).trim()
  const put = async (at, ...keys) => {
    for (const key of keys) await mesh.succeeds(at, 'kv', 'put', key, at)
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--sleeps')
    await put('laptop', 'deleted')
    unpinned = await add('desk', 'old')
    await sleep(10_000) // The cell allocates the second copy.
    await put('desk', 'stale', 'dropped')
    await put('laptop', 'deleted')
    await mesh.end('laptop')
    await put('desk', 'work', 'both', 'later')
    await mesh.did('desk', 'kv', 'rm', 'deleted')
    cid = await add('desk', 'precious')
    await mesh.did('desk', 'name', 'set', 'site', cid)
    await mesh.end('desk')
    await mesh.did('laptop', 'cell', 'recover', '--yes')
    await mesh.run('laptop')
    await put('laptop', 'stale', 'both')
    await mesh.did('laptop', 'kv', 'rm', 'dropped')
    await mesh.did('laptop', 'pin', 'rm', unpinned)
    await mesh.run('desk')
  })
  after(() => mesh.close())

  it('exports its own work, and nothing that the laptop has changed since', async () => {
    await eventually('writes pause', async () => (await mesh.kairos('desk', 'doctor')).stdout.includes('paused'))
    expect((await mesh.kairos('desk', 'kv', 'put', 'no', '1')).stderr).to.include('E_CELL_SPLIT')
    expect(await mesh.did('desk', 'kv', 'get', 'work')).to.include('desk')
    await mesh.did('desk', 'recover', '--keep', 'laptop', '--yes')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'repo', 'gc')
    const { problems, losses } = await mesh.json('desk', 'recover', '--import', '--dry-run')
    expect(problems[0]).to.include('lacks: 1 pin, 1 name, 4 keys.')
    expect(losses[0]).to.include('values of both,')
    file = /\S+\.jsonl/.exec(problems[0])![0]
  })

  it('refuses an export with a damaged line', async () => {
    const whole = await readFile(file, 'utf8')
    await appendFile(file, '{"type":\n')
    expect((await mesh.kairos('desk', 'recover', '--import', '--yes')).stderr).to.include('line 7 of')
    await writeFile(file, `\uFEFF${whole.replaceAll('\n', '\r\n')}`)
  })

  it('brings the export over with its blocks, but keeps what was written after it', async () => {
    await put('laptop', 'later')
    expect(await mesh.did('desk', 'recover', '--import', '--yes')).to.include('such as later')
    const rows = (await mesh.did('laptop', 'kv', 'ls', '--json'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(rows.map(({ key, value }) => `${key}=${value}`)).to.deep.equal([
      'both=desk',
      'later=laptop',
      'stale=laptop',
      'work=desk',
    ])
    expect(await mesh.did('laptop', 'cat', '@site')).to.equal('precious')
    expect(await mesh.did('laptop', 'pin', 'ls', '-q'))
      .to.include(cid)
      .and.not.include(unpinned)
    expect((await mesh.json('desk', 'recover', '--import', '--yes')).done).to.deep.equal([])
  })
})

describe('a recovered laptop that yields to the desktop', function () {
  this.timeout(300_000)

  it('brings over its revocation of a token, and leaves the other tokens alone', async () => {
    const mesh = await Household.open()
    try {
      await mesh.found('desk')
      await mesh.join('laptop', 'desk', '--sleeps')
      await mesh.succeeds('laptop', 'kv', 'put', 'key', '1')
      const create = async (name) => (await mesh.json('desk', 'token', 'create', name, '--allow', 'kv.read')).token
      const [leaked, sound] = [await create('leaked'), await create('sound')]
      await mesh.succeeds('laptop', 'kv', 'put', 'key', '2')
      for (const name of ['laptop', 'desk']) await mesh.end(name)
      await mesh.did('laptop', 'cell', 'recover', '--yes')
      await mesh.run('laptop')
      await mesh.succeeds('laptop', 'token', 'revoke', 'leaked')
      await mesh.run('desk')
      await mesh.did('laptop', 'recover', '--keep', 'desk', '--yes')
      await mesh.run('laptop')
      const { problems } = await mesh.json('laptop', 'recover', '--import', '--dry-run')
      expect(problems[0]).to.include('lacks: 1 token revocation.')
      const read = (token) => mesh.kairos('laptop', 'kv', 'get', 'key', '--token', token)
      expect((await read(leaked)).code).to.equal(0)
      await mesh.did('laptop', 'recover', '--import', '--yes')
      expect((await read(leaked)).stderr).to.include('the token was revoked')
      expect((await read(sound)).code).to.equal(0)
      expect((await mesh.json('laptop', 'recover', '--import', '--yes')).done).to.deep.equal([])
    } finally {
      await mesh.close()
    }
  })
})
