import { randomBytes } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { kairosHere, type NodeHere } from '../../helpers/here.ts'
import { eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'

const PROFILE = ['--profile', 'test', '-q']
const MEMBERS = {
  'web-1': ['--role', 'full'],
  'web-2': ['--role', 'light', '--allow', 'all'],
  lamp: ['--role', 'light', '--allow', 'status.read'],
}
/** Nobody has these blocks. */
const MISSING = [
  'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e',
  'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy',
]

describe('kairos query in a mesh of four nodes', () => {
  let stage: Stage
  let root: string
  const running: Record<string, NodeHere> = {}
  const query = (node: string, line: string) => stage.kairos(node, ['query', ...line.split(' ')])
  const rows = async (node: string, line: string): Promise<any[]> =>
    (await stage.did(node, ['query', ...line.split(' '), '--json']))
      .split('\n')
      .flatMap((row) => (row ? JSON.parse(row) : []))
  const names = async (node: string, line: string) => (await rows(node, line)).map(({ name }) => name).sort()
  const api = async (path: string, init: RequestInit) => {
    const [url, token] = await Promise.all(
      ['api', 'api.token'].map((file) => readFile(stage.path('one', file), 'utf8')),
    )
    return fetch(`${url.trim()}${path}`, {
      ...init,
      headers: { ...init.headers, authorization: `Bearer ${token.trim()}` },
    })
  }

  before(async function () {
    this.timeout(2 * LONGEST_START_MS)
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    await stage.run('one')
    for (const [name, flags] of Object.entries(MEMBERS)) {
      const ticket = await stage.did('one', ['invite', ...flags, '-q'])
      await stage.did(name, ['join', ticket.trim(), '--name', name, ...PROFILE])
      running[name] = await stage.run(name)
    }
    await eventually('all answer', async () => (await rows('one', 'status --all --where ready=yes')).length === 4)
  })
  after(() => stage?.close())

  it('chooses nodes by name, pattern and role', async () => {
    expect(await names('one', 'status --peer web-*')).to.eql(['web-1', 'web-2'])
    expect(await names('one', 'status --peer one --peer lamp')).to.eql(['lamp', 'one'])
    expect(await names('one', 'status --role light --peer web-?')).to.eql(['web-2'])
    expect(await names('one', 'status --role full --nodes 5')).to.eql(['one', 'web-1'])
    expect((await query('one', 'status --peer one --peer db-*')).stderr).to.include('is called db-*')
  })

  it('chooses nodes by label, also where the asker knows no labels', async () => {
    await stage.did('one', ['member', 'label', 'web-1', 'region=eu-west'])
    for (const asker of ['one', 'web-2'])
      await eventually(`${asker} finds it`, async () => `${await names(asker, 'host --label region=eu-*')}` === 'web-1')
    await stage.did('one', ['member', 'label', 'lamp', 'region=us'])
    for (const asker of ['one', 'web-2']) {
      await eventually(
        `${asker} finds both`,
        async () => `${await names(asker, 'host --label region=us|eu-*')}` === 'lamp,web-1',
      )
      for (const choice of [
        '--label region=asia',
        '--role relay',
        '--role full --label region=us',
        '--peer one --peer lamp --role witness',
      ])
        expect((await query(asker, `doctor ${choice}`)).stderr, choice).to.match(/^error.* no known node has the /)
    }
    expect((await query('one', 'labels')).stdout).to.match(/lamp +region +us/)
  })

  const sql = (statement: string, ...flags: string[]) => stage.kairos('web-2', ['query', 'sql', statement, ...flags])
  const result = async (statement: string, ...flags: string[]) =>
    JSON.parse(await stage.did('web-2', ['query', 'sql', statement, '--json', ...flags])).rows

  it('adds up and joins the rows of all nodes with SQL, as numbers', async () => {
    expect(await result('SELECT cell, count(*), sum(free) > 0, typeof(max(disk)) FROM host GROUP BY cell')).to.eql([
      ['home', 4, 1, 'real'],
    ])
    expect(
      await result(
        "select H.node from HOST h join status s using (node_id) where s.ready and s.role = 'full' order by 1;",
      ),
    ).to.eql([['one'], ['web-1']])
    expect(await result("SELECT node FROM host WHERE node IN (SELECT its_name FROM labels WHERE value = 'us')")).to.eql(
      [['lamp']],
    )
    expect(await result('SELECT count(*) FROM host JOIN status USING (node_id)')).to.eql([[4]])
    expect(await result('SELECT count(*) FROM status', '--role', 'light')).to.eql([[2]])
    expect((await sql("SELECT 1 AS a, 1 AS a, char(27) || '[2J' AS b")).stdout).to.match(/^A +A +B\n1 +1 +\P{Cc}+\n$/u)
  })

  it('refuses what is not one SELECT, and names the columns after a mistake', async () => {
    for (const [statement, said] of [
      ['DELETE FROM host', 'can only read'],
      [`ATTACH '${stage.path('new.db')}' AS other`, 'can only read'],
      ['PRAGMA query_only = OFF', 'can only read'],
      ['SELECT 1; SELECT 2', 'not exactly one SELECT'],
      ['SELECT colour FROM host', 'host has node, disk, free'],
      ['SELECT * FROM disks', 'the tables are'],
    ])
      expect(await sql(statement), statement)
        .to.include({ code: 3, stdout: '' })
        .and.property('stderr')
        .includes(said)
  })

  it('ends a statement at its limit on time', async () => {
    const endless = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n'
    expect((await sql(endless, '--compute-for', '200ms')).stderr).to.include('took more than 0.2 s')
  })

  it('filters, sorts and picks columns', async () => {
    const { stdout } = await query(
      'one',
      'host --all --where free>1KiB --where node!=lamp --sort -role,node --columns role,cpus',
    )
    expect(stdout).to.match(/^NODE +ROLE +CPUS\nweb-2 +light +\d+\none +full +\d+\nweb-1 +full +\d+\n$/)
    const [{ data }] = await rows('one', 'host --peer web-1 --columns free,quota')
    expect([Object.keys(data), Object.keys(data.disk)]).to.eql([['disk', 'store'], ['freeBytes']])
    expect(data.disk.freeBytes).to.be.above(0)
    expect((await rows('one', 'status --all --sort -node --top 2')).map(({ name }) => name)).to.eql(['web-2', 'web-1'])
    expect((await query('one', 'status --all --top 2')).stderr).to.include('add --sort')
    for (const flag of ['--where colour=red', '--sort colour', '--columns colour']) {
      const refused = await query('one', `host --all ${flag}`)
      expect(refused).to.include({ code: 3, stdout: '' })
      expect(refused.stderr).to.include('its fields are node, disk, free')
    }
  })

  it('offers the same to GraphQL', async () => {
    const text = '{ query(what: "status", role: ["light"], where: ["node~web"], columns: ["ready"]) { name data } }'
    const init = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ query: text }),
    }
    const answer = await (await api('/api/v1/graphql', init)).json()
    expect(answer).to.eql({ data: { query: [{ name: 'web-2', data: { ready: true } }] } })
  })

  it('repeats a question until it is interrupted', async () => {
    const line = ['--path', stage.path('one'), 'query', 'host', '--watch', '--every', '10ms', '--json']
    await eventually('two rounds are printed', async () => {
      const { stdout } = await kairosHere(line, {}, AbortSignal.timeout(500))
      return stdout.split(/"name":"one".*"time":"20/).length > 2
    })
  })

  it('gives the details of a check only to the operator, and nothing without the right', async () => {
    const own = await rows('web-2', 'doctor --peer one --where verdict!=ok')
    expect(own[0].data).to.include.keys('check', 'message', 'remedy')
    for (const line of ['doctor --peer one', 'doctor --peer one --where verdict!=ok']) {
      const [{ data }] = await rows('lamp', line)
      expect(data).to.have.keys('verdict', 'check', 'ok', 'message')
      expect(data.message).to.include('same cell')
    }
    for (const line of [`block ${MISSING[0]} --peer one`, 'pins --peer one --where name=x'])
      expect((await rows('lamp', line))[0].error.code).to.equal('E_FORBIDDEN')
  })

  it('lets a token ask what its rights cover, and tells it no details', async () => {
    const create = async (right: string) =>
      (await stage.did('one', ['token', 'create', right.replace('.', '-'), '--allow', right, '-q'])).trim()
    const [token, other] = [await create('status.read'), await create('pin.read')]
    expect(await names('one', `host --role full --token ${token}`)).to.eql(['one', 'web-1'])
    const findings = await rows('one', `doctor --role full --where verdict!=ok --token ${token}`)
    expect(findings).not.to.be.empty
    for (const { data } of findings) expect(data.message).to.include('same cell')
    expect(await rows('one', `doctor --all --where remedy!=- --token ${token}`)).to.eql([])
    for (const [line, reason] of [
      [`host --token ${other}`, 'status.read'],
      [`block ${MISSING[0]} --token ${token}`, 'content.read'],
      [`names --token ${token}`, 'only the owner'],
    ])
      expect((await query('one', line)).stderr, line).to.include(reason)
  })

  it('says who holds a block inside a directory, and counts the traffic', async () => {
    await mkdir(stage.path('folder'))
    await writeFile(stage.path('folder', 'file'), randomBytes(300_000))
    root = (await stage.did('one', ['add', '-r', '--pin', stage.path('folder'), '-q'])).trim().split('\n').at(-1)
    await eventually(
      'both full nodes hold it',
      async () => `${await names('one', `block ${root}/file`)}` === 'one,web-1',
    )
    const [{ data }] = await rows('one', `block ${root}/file --peer one`)
    expect(data).to.include({ sizeBytes: 300_000, isPinned: true })
    expect((await query('one', `block ${MISSING[0]}`)).stderr).to.include('None of the asked nodes holds')
    const traffic = async (node: string, other: string) =>
      (await stage.json<any>(node, ['peers'])).peers.find(({ name }: any) => name === other)
    expect((await traffic('one', 'web-1')).sentBytes).to.be.above(300_000)
    expect((await traffic('web-1', 'one')).receivedBytes).to.be.above(300_000)
  })

  it('names the bad state of most pins in a sum, and says when an answer is cut', async () => {
    const body = MISSING.map((cid) => `${JSON.stringify({ cid })}\n`).join('')
    await (
      await api('/api/v1/state/import', { method: 'POST', headers: { 'content-type': 'application/x-ndjson' }, body })
    ).text()
    expect((await query('one', 'pins --peer one --sum')).stdout).to.match(/status (pinning|pin_queued|pin_error): one/)
    expect((await query('one', 'pins --peer one --sum --limit 1')).stdout).to.include('partial: one')
    const cut = await query('one', 'pins --limit 1 --where status!=pinned --columns cid -q')
    const [, cursor] = /--after (\S+) the next page/.exec(cut.stderr)!
    const rest = await query('one', `pins --where status!=pinned --columns cid --after ${cursor}`)
    for (const cid of MISSING) expect(`${cut.stdout}${rest.stdout}`.split(cid)).to.have.length(2)
  })

  it('says when the names are cut, and sums them all', async () => {
    for (const name of ['a', 'b']) await stage.did('one', ['name', 'set', name, root])
    expect((await query('one', 'names --limit 1 -q')).stderr).to.include('--after a the next page')
    expect(await query('one', 'names --all-rows')).to.include({ code: 0, stderr: '' })
    expect((await query('one', 'names --peer one --sum')).stdout).to.match(/home +1 +0 +2\n1 node/)
  })

  it('fails for an absent node only if it is strict, and says when that node was last seen', async () => {
    await running['web-2'].stop()
    expect((await query('one', 'status --all --where ready=no')).stdout).to.match(
      /web-2 +E_.*; it was last seen .* ago/,
    )
    const count = (...flags: string[]) => stage.kairos('one', ['query', 'sql', 'SELECT count(*) FROM host', ...flags])
    for (const [{ code, stdout, stderr }, wanted] of [
      [await count(), 2],
      [await count('--partial'), 0],
    ] as const)
      expect([code, stdout.trim().at(-1), stderr.includes('lacks rows of web-2')]).to.eql([wanted, '3', true])
    for (const line of ['status --all --strict', 'status --sum --strict']) {
      const { code, stdout, stderr } = await query('one', line)
      expect([code, stdout.includes('web-2')]).to.eql([2, true])
      expect(stderr).to.include('1 node gave no answer: web-2')
    }
    expect((await query('one', 'status --role full --strict')).code).to.equal(0)
    await eventually('it is absent', async () =>
      /web-2 .*not connected .*s ago /.test(await stage.did('one', ['peers'])),
    )
  })

  it('does not let a member without the right guess labels', async () => {
    expect(await rows('lamp', 'status --label region=eu-*')).to.have.length(1)
    const ticket = await stage.did('one', ['invite', '--role', 'light', '--allow', 'name.read', '-q'])
    await stage.did('bulb', ['join', ticket.trim(), '--name', 'bulb', ...PROFILE])
    await stage.run('bulb')
    await eventually('both full nodes refuse', async () => {
      const refused = await rows('bulb', 'issuers --label region=us')
      return `${refused.map(({ error }) => error.code)}` === 'E_FORBIDDEN,E_FORBIDDEN'
    })
  })
})
