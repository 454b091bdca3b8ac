import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { startKairos } from '../../../helpers/kairos.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually, isRunning } from '../../../helpers/processes.ts'

const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }

describe('keys in a mesh of two cells and a light node', () => {
  let mesh: Operators
  const did = async (node, ...args) => (await mesh.stage.did(node, args)).trim()
  const tried = (node, ...args) => mesh.stage.kairos(node, args)
  const refused = async (node, ...args) => {
    const { code, stderr } = await tried(node, ...args)
    expect(code).not.to.equal(0)
    return stderr
  }

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 300)
    for (const name of ['alpha', 'beta']) await mesh.run(name, SILENT)
    await mesh.join('lamp', 'alpha', 'light')
    await mesh.run('lamp', SILENT)
    await mesh.reach(2, ['alpha', 'beta', 'lamp'])
  })
  after(() => mesh.close())

  it('puts, compares, lists and deletes, also through the light node', async () => {
    expect(await did('lamp', 'kv', 'set', 'app/mode', 'fast', '--was', 'none', '--for', '1h')).to.equal('revision 2')
    expect(await refused('lamp', 'kv', 'set', 'app/mode', 'slow', '--was', 'none')).to.include('E_KV_CHANGED')
    await did('alpha', 'kv', 'set', 'app/mode', 'slow', '--was', 'fast')
    await did('alpha', 'kv', 'set', 'app/ünï', 'a\u001b[2J')
    expect(await did('lamp', 'kv', 'ls', 'app/')).to.equal('app/mode = slow\napp/ünï = a�[2J')
    expect(await did('alpha', 'kv', 'get', 'app/mode', '--revision', '2')).to.equal('fast')
    expect(await did('lamp', 'kv', 'rm', 'app/', '--prefix')).to.equal('deleted 2 keys, revision 5')
    expect(await refused('alpha', 'kv', 'get', 'app/mode')).to.include('E_KV_KEY_NOT_FOUND')
  })

  it('carries a binary value of 1.5 MiB, and refuses one more byte', async () => {
    const [file, value] = [mesh.stage.path('value'), randomBytes(1_572_864)]
    await writeFile(file, value)
    await did('lamp', 'kv', 'set', 'large', '--file', file)
    const entry = await mesh.stage.json('lamp', ['kv', 'get', 'large'])
    expect(value.equals(Buffer.from(entry.value, entry.encoding))).to.equal(true)
    await writeFile(file, 'x', { flag: 'a' })
    expect(await refused('alpha', 'kv', 'set', 'large', '--file', file)).to.include('E_KV_TOO_LARGE')
  })

  it('shows the present keys and then their changes, including an expiry, to a watch on the light node', async () => {
    await did('alpha', 'kv', 'set', 'seen/a', '1')
    const child = startKairos(['--path', mesh.stage.path('lamp'), 'kv', 'watch', 'seen/'])
    const watching = mesh.stage.watch(child)
    let text = ''
    child.stdout.on('data', (chunk) => (text += chunk))
    await watching.until('the present key', async () => text.includes('present'))
    await did('alpha', 'kv', 'set', 'seen/b', '2', '--for', '1s')
    await watching.until('the expiry', async () => text.includes('delete'))
    await watching.stop('SIGINT')
    expect(text).to.match(/^\d+ present seen\/a = 1\n\d+ put seen\/b = 2\n\d+ delete seen\/b\n$/)
  })

  it('lets another cell read shared keys, and no others', async () => {
    await did('alpha', 'kv', 'set', 'shared/price', '3')
    const read = () => tried('beta', 'kv', 'get', 'shared/price', '--cell', 'alpha')
    await eventually('the proof', async () => (await read()).stdout === '3\n')
    expect(await refused('beta', 'kv', 'get', 'seen/a', '--cell', 'alpha')).to.include('begin with shared/')
    await did('alpha', 'kv', 'rm', 'shared/price')
    await eventually('the proof of absence', async () => (await read()).stderr.includes('E_KV_KEY_NOT_FOUND'))
  })

  it('limits a token to its prefixes, its leases and the policy', async () => {
    const create = (name) =>
      did(
        'alpha',
        'token',
        'create',
        name,
        '--allow',
        'kv.read:shop/',
        '--allow',
        'kv.write:shop/',
        '--for',
        '1h',
        '-q',
      )
    const [shop, other] = [
      ['--token', await create('shop')],
      ['--token', await create('other')],
    ]
    const lease = await did('alpha', ...shop, 'kv', 'lease', 'grant', '1m')
    await did('alpha', ...shop, 'kv', 'set', 'shop/tea', '3', '--lease', lease)
    expect(await did('alpha', ...other, 'kv', 'ls', 'shop/')).to.equal('shop/tea = 3')
    expect(await refused('alpha', ...other, 'kv', 'lease', 'revoke', lease)).to.include('E_KV_LEASE_FOREIGN')
    const txn = mesh.stage.path('txn.json')
    await writeFile(txn, JSON.stringify({ failure: [{ txn: { success: [{ delete: { key: 'large' } }] } }] }))
    for (const args of [['set', 'shoe', '1'], ['ls', 'shop'], ['watch'], ['compact', '2'], ['txn', txn]])
      expect(await refused('alpha', ...shop, 'kv', ...args), args[0]).to.include('E_FORBIDDEN')
    const policy = mesh.stage.path('policy')
    await writeFile(
      policy,
      'forbid (principal == App::"other", action == Action::"kv.write", resource == Area::"shop");',
    )
    await did('alpha', 'policy', 'set', policy)
    expect(await refused('alpha', ...other, 'kv', 'set', 'shop/tea', '0')).to.include('E_FORBIDDEN')
  })

  it('runs the holders of a lock one at a time, with growing revisions and their own exit codes', async () => {
    const log = mesh.stage.path('log')
    const script = `mkdir ${log}.held && echo $KAIROS_LOCK_REVISION >> ${log} && sleep 0.1 && rmdir ${log}.held && exit 7`
    const runs = ['alpha', 'lamp', 'alpha'].map((node) => tried(node, 'lock', 'deploy', '--', 'sh', '-c', script))
    expect((await Promise.all(runs)).map(({ code }) => code)).to.deep.equal([7, 7, 7])
    const [first, second, third] = (await readFile(log, 'utf8')).split('\n').map(Number)
    expect(first < second && second < third).to.equal(true)
    expect(await refused('alpha', 'lock', 'deploy', '--', 'no-such-program')).to.include('cannot be run')
    expect(await did('alpha', 'kv', 'ls', 'deploy/')).to.equal('')
  })

  for (const signal of ['SIGTERM', 'SIGHUP', 'SIGINT', 'SIGKILL'] as const)
    it(`ends the command of a lock and its descendants at ${signal}`, async () => {
      const file = mesh.stage.path(signal)
      // The descendant outlives its parent, and ends only when the test lets it.
      const ending = `while [ ! -e ${file}.go ]; do sleep 0.05; done; exit`
      const descendant = `trap "touch ${file}.told; ${ending}" TERM; echo $$ > ${file}.new; mv ${file}.new ${file}; sleep 60 & wait`
      const command = ['sh', '-c', 'sh -c "$0" & wait', descendant]
      const holder = startKairos(['--path', mesh.stage.path('alpha'), 'lock', signal, '--', ...command])
      const ended = once(holder, 'exit')
      await eventually('the command runs', async () => existsSync(file))
      const pid = Number(await readFile(file, 'utf8'))
      holder.kill(signal)
      if (signal === 'SIGKILL') return eventually('the descendant ends', async () => !(await isRunning(pid)))
      try {
        await eventually('the descendant is told', async () => existsSync(`${file}.told`))
        holder.kill(signal)
        expect(await did('alpha', 'kv', 'ls', `${signal}/`)).to.include(signal)
      } finally {
        await writeFile(`${file}.go`, '')
      }
      expect(await ended).to.eql(signal === 'SIGINT' ? [130, null] : [null, signal])
      expect(await isRunning(pid)).to.equal(false)
      expect(await did('alpha', 'kv', 'ls', `${signal}/`)).to.equal('')
    })

  it('ends the command of a lock whose lease is revoked or cannot be renewed', async () => {
    const revoke = async () =>
      did('beta', 'kv', 'lease', 'revoke', (await mesh.stage.json('beta', ['kv', 'ls', 'job/'])).lease)
    for (const [name, lose] of Object.entries({ revoke, stop: () => mesh.end('beta') })) {
      const file = mesh.stage.path(name)
      const script = `trap "" TERM; echo $$ > ${file}.new; mv ${file}.new ${file}; exec sleep 600`
      // A holder that is paused for half of the TTL gives up, which must not happen before `lose`.
      const holder = tried('beta', 'lock', 'job', '--for', '12s', '--', 'sh', '-c', script)
      await eventually('the command runs', async () => existsSync(file))
      await lose()
      expect((await holder).stderr).to.include('E_LOCK_LOST')
      expect(await isRunning(Number(await readFile(file, 'utf8')))).to.equal(false)
    }
    await mesh.run('beta', SILENT)
  })

  it('keeps the keys through a recovery and a restore, and counts earlier revisions as compacted', async () => {
    const backup = mesh.stage.path('backup')
    const count = async () => (await mesh.stage.json('alpha', ['kv', 'status'])).keys
    const most = await count()
    await did('alpha', 'backup', '-o', backup)
    const { format, keys } = JSON.parse(await did('alpha', 'backup', 'verify', backup, '--json'))
    expect(format).to.equal(2)
    // The leases of earlier cases may expire meanwhile.
    expect(keys).to.be.within(await count(), most)
    let revision = Number(await did('alpha', 'kv', 'set', 'late', '1', '-q'))
    for (const [node, ...args] of [
      ['alpha', 'cell', 'recover', '--yes'],
      ['alpha', 'restore', backup, '--yes'],
    ]) {
      await mesh.end('alpha')
      await did(node, ...args)
      await mesh.run(node, SILENT)
      await did(node, 'share', 'confirm')
      expect(await did(node, 'kv', 'get', 'seen/a')).to.equal('1')
      expect(await refused(node, 'kv', 'watch', '--from', `${revision + 1}`)).to.include('E_KV_COMPACTED')
      const next = Number(await did(node, 'kv', 'set', 'late', '2', '-q'))
      expect(next).to.be.above(revision + 1000)
      revision = next
    }
  })

  it('accepts a token on the light node, with its rights, the policy and its revocation', async () => {
    const create = (node) =>
      did(node, 'token', 'create', 'app', '--allow', 'kv.read:t/', '--allow', 'kv.write:t/', '-q')
    const [token, foreign] = [await create('alpha'), await create('beta')]
    const set = (key) => ['--token', token, 'kv', 'set', key, '1']
    await did('lamp', ...set('t/a'))
    expect(await refused('lamp', ...set('other'))).to.include('E_FORBIDDEN')
    expect(await refused('lamp', '--token', token, 'pin', 'ls')).to.include('E_FORBIDDEN')
    expect(await refused('lamp', '--token', foreign, 'kv', 'get', 't/a')).to.include('not known to this cell')
    const input = 'forbid (principal, action == Action::"kv.write", resource);'
    await mesh.stage.did('alpha', ['policy', 'set', '-'], { input })
    expect(await refused('lamp', ...set('t/a'))).to.include('of the policy forbids')
    await mesh.stage.did('alpha', ['policy', 'set', '-'], { input: '' })
    await did('lamp', ...set('t/a'))
    const url = (await readFile(mesh.stage.path('lamp', 'api'), 'utf8')).trim()
    const open = (path) => fetch(`${url}/api/v1/${path}`, { headers: { authorization: `Bearer ${token}` } })
    expect(await (await open('tokens/self')).json()).to.include({ subject: 'app' })
    const watch = await open('kv/watch?prefix=t/')
    await did('alpha', 'token', 'revoke', 'app')
    expect(await watch.text()).to.include('revoked')
    expect(await refused('lamp', ...set('t/a'))).to.include('the token was revoked')
  })

  it('moves keys and leases to another cell, and writes nothing from a damaged or conflicting export', async () => {
    const [file, damaged] = [mesh.stage.path('keys.jsonl'), mesh.stage.path('damaged.jsonl')]
    const lease = await did('alpha', 'kv', 'lease', 'grant', '--for', '1h')
    await did('alpha', 'kv', 'set', 'move/a', '1', '--lease', lease)
    await did('alpha', 'kv', 'set', 'move/b', '2', '--for', '1h')
    expect(await did('lamp', 'kv', 'export', file, '--prefix', 'move/')).to.include('2 keys and 1 lease')
    const text = await readFile(file, 'utf8')
    expect(await refused('beta', 'kv', 'export', file)).to.include('--overwrite')
    expect(await did('alpha', 'kv', 'export', '/dev/stdout', '--prefix', 'move/')).to.include('"MQ=="')
    for (const broken of ['', 'keys', text.slice(0, -9), text.replace('"MQ=="', '"Mw=="'), text + text]) {
      await writeFile(damaged, broken)
      expect(await refused('beta', 'kv', 'import', damaged)).to.include('E_KV_FILE')
    }
    await did('beta', 'kv', 'set', 'move/b', 'other')
    expect(await refused('beta', 'kv', 'import', file)).to.include('--overwrite')
    expect(await did('beta', 'kv', 'ls', 'move/')).to.equal('move/b = other')
    await mesh.stage.did('beta', ['kv', 'import', '-', '--overwrite'], { input: text })
    expect(await did('beta', 'kv', 'ls', 'move/')).to.equal('move/a = 1\nmove/b = 2')
    expect(await did('beta', 'kv', 'lease', 'show', lease)).to.include('move/a')
    expect(await did('beta', 'kv', 'get', 'move/b', '--json')).to.include('expires')
  })

  it('refuses a token on the light node while its cell is away', async () => {
    const token = await did('alpha', 'token', 'create', 'reader', '--allow', 'reg.read', '-q')
    await did('lamp', 'space', 'create', 'own')
    await did('lamp', 'reg', 'set', 'own/door', 'open')
    await did('lamp', '--token', token, 'reg', 'get', 'own/door')
    await mesh.end('alpha')
    expect(await refused('lamp', '--token', token, 'reg', 'get', 'own/door')).to.include('cannot check the token')
  })
})
