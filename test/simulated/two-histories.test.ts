import { appendFile, readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

const POLICY = 'forbid(principal, action == Action::"kv.write", resource);'

describe('a desktop that yields to the recovery of a laptop', function () {
  this.timeout(300_000)
  let mesh: Household
  let [cid, unpinned, removed, file] = ['', '', '', '']
  const add = async (at, input) => (await mesh.stage.did(at, ['add', '-', '-Q', '--pin'], { input })).trim()
  const put = async (at, ...keys) => {
    for (const key of keys) await mesh.succeeds(at, 'kv', 'set', key, at)
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--sleeps')
    await put('laptop', 'deleted')
    unpinned = await add('desk', 'old')
    removed = await add('desk', 'unwanted')
    const named = await add('desk', 'named')
    for (const name of ['draft', 'retired', 'moved']) await mesh.did('desk', 'name', 'set', name, named)
    await put('desk', 'revived')
    await eventually('the cell allocates the second copies', async () =>
      (await mesh.json('desk', 'pin', 'ls')).pins.every(({ allocations }) => allocations.length === 2),
    )
    await put('desk', 'stale', 'dropped')
    await put('laptop', 'deleted')
    await mesh.end('laptop')
    await put('desk', 'work', 'both', 'later')
    await mesh.did('desk', 'kv', 'rm', 'deleted')
    cid = await add('desk', 'precious')
    await mesh.did('desk', 'name', 'set', 'site', cid)
    await mesh.did('desk', 'name', 'rm', 'draft')
    await mesh.did('desk', 'name', 'set', 'moved', cid)
    await mesh.did('desk', 'kv', 'set', 'revived', 'again')
    await mesh.did('desk', 'pin', 'rm', removed)
    await mesh.stage.did('desk', ['policy', 'set', '-'], { input: POLICY })
    await mesh.stage.did('desk', ['schema', 'add', 'order', '-'], { input: '{"type":"object"}' })
    await mesh.end('desk')
    await mesh.did('laptop', 'cell', 'recover', '--yes')
    await mesh.run('laptop')
    await put('laptop', 'stale', 'both')
    await mesh.did('laptop', 'kv', 'rm', 'dropped')
    await mesh.did('laptop', 'kv', 'rm', 'revived')
    for (const name of ['retired', 'moved']) await mesh.did('laptop', 'name', 'rm', name)
    await mesh.stage.did('laptop', ['schema', 'add', 'invoice', '-'], { input: '{"type":"array"}' })
    await mesh.did('laptop', 'pin', 'rm', unpinned)
    await mesh.did('laptop', 'name', 'set', 'fresh', await add('laptop', 'fresh'))
    await mesh.run('desk')
  })
  after(() => mesh.close())

  it('exports its own work, and nothing that the laptop has changed since', async () => {
    await eventually('writes pause', async () =>
      (await mesh.kairos('desk', 'doctor', '--all')).stdout.includes('paused'),
    )
    expect((await mesh.kairos('desk', 'kv', 'set', 'no', '1')).stderr).to.include('E_CELL_SPLIT')
    expect(await mesh.did('desk', 'kv', 'get', 'work')).to.include('desk')
    expect((await mesh.kairos('desk', 'recover', '--keep', 'laptop', '--yes')).stdout).to.match(/share\s+confirm/)
    await mesh.confirm('desk', 'laptop')
    await mesh.did('desk', 'recover', '--keep', 'laptop', '--yes')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'repo', 'gc')
    const { problems, losses } = await mesh.json('desk', 'recover', '--import', '--dry-run')
    expect(problems[0]).to.include('lacks: 1 pin, 2 names, 5 keys, 4 changes to check by hand.')
    expect(losses[0]).to.include('values of both,')
    file = /\S+\.jsonl/.exec(problems[0])![0]
    expect(losses[1]).to.include('The cell’s removal of @moved, revived, which the import brings back.')
    expect(losses[2]).to.include(
      `the policy, the schema order, the removal of the name draft, the removal of the pin ${removed}.`,
    )
  })

  it('refuses an export with a damaged line', async () => {
    const whole = await readFile(file, 'utf8')
    await appendFile(file, '{"type":\n')
    expect((await mesh.kairos('desk', 'recover', '--import', '--yes')).stderr).to.include('line 13 of')
    await writeFile(file, `\uFEFF${whole.replaceAll('\n', '\r\n')}`)
  })

  it('brings the export over with its blocks, but keeps what was written after it', async () => {
    await put('laptop', 'later')
    expect(await mesh.did('desk', 'recover', '--import', '--yes'))
      .to.include('such as later')
      .and.include(`${file}.imported`)
    expect(await readFile(`${file}.imported`, 'utf8')).to.include(JSON.stringify(POLICY))
    const rows = (await mesh.did('laptop', 'kv', 'ls', '--json'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(rows.map(({ key, value }) => `${key}=${value}`)).to.deep.equal([
      'both=desk',
      'later=laptop',
      'revived=again',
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

  it('ends a revoked token and that of a stolen member without an import, and leaves the others alone', async () => {
    const mesh = await Household.open()
    try {
      await mesh.found('desk')
      await mesh.join('laptop', 'desk', '--sleeps')
      await mesh.succeeds('laptop', 'kv', 'set', 'key', '1')
      const create = async (name, at = 'desk') =>
        (await mesh.json(at, 'token', 'create', name, '--allow', 'kv.read')).token
      const [leaked, sound] = [await create('leaked'), await create('sound')]
      await mesh.join('bag', 'desk', '--sleeps')
      await mesh.succeeds('bag', 'kv', 'get', 'key')
      const taken = await create('taken', 'bag')
      await mesh.succeeds('laptop', 'kv', 'set', 'key', '2')
      for (const name of ['bag', 'laptop', 'desk']) await mesh.end(name)
      await mesh.did('laptop', 'cell', 'recover', '--yes')
      await mesh.run('laptop')
      await mesh.succeeds('laptop', 'token', 'revoke', 'leaked')
      await mesh.did('laptop', 'member', 'rm', 'bag', '--stolen')
      await mesh.run('desk')
      await mesh.did('laptop', 'recover', '--keep', 'desk', '--yes')
      await mesh.run('laptop')
      const read = (token) => mesh.kairos('desk', 'kv', 'get', 'key', '--token', token)
      for (const token of [leaked, taken]) expect((await read(token)).stderr).to.include('the token was revoked')
      expect((await read(sound)).code).to.equal(0)
      expect((await mesh.kairos('laptop', 'doctor', '--all')).stdout).to.match(
        /lacks: 1 revocation\n.*revoke bag .*--stolen/,
      )
    } finally {
      await mesh.close()
    }
  })
})
