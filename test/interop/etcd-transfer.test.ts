import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { requireEtcdProgram, startEtcd } from '../helpers/keys/etcd-server.ts'
import { Stage } from '../helpers/processes.ts'

describe('moving keys from etcd and back', () => {
  let stage: Stage
  const servers = []
  const etcdctl = (args: string[], input?: Buffer | string) =>
    execFileSync('etcdctl', args, { input, maxBuffer: 1 << 26, stdio: 'pipe' }).toString()
  const keysOf = (flags: string[]) =>
    JSON.parse(etcdctl([...flags, 'get', '', '--prefix', '-w', 'json'])).kvs.map(({ key, value, lease }) => ({
      key,
      value,
      lease,
    }))

  async function start(name: string, flags: string[] = []) {
    servers.push(await startEtcd(stage.path(name), flags))
    return servers.at(-1)
  }

  before(async () => {
    requireEtcdProgram('etcdctl')
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one')
  })
  after(async () => {
    for (const server of servers) await server.stop()
    await stage.close()
  })

  it('keeps every key, value and lease, with a password on one side and certificates on the other', async () => {
    const { url } = await start('source')
    const source = ['--endpoints', url]
    const [, lease] = etcdctl([...source, 'lease', 'grant', '900']).split(' ')
    etcdctl([...source, 'put', 'leased', 'x', '--lease', lease])
    etcdctl([...source, 'put', 'empty', ''])
    for (let n = 0; n < 6; n++) etcdctl([...source, 'put', `large/${n}`], randomBytes(1_000_000))
    for (let n = 0; n < 5; n++) {
      const puts = Array.from({ length: 100 }, (_, at) => `put small/${n}/${at} ü${at}\n`)
      etcdctl([...source, 'txn'], `\n${puts.join('')}\n\n`)
    }
    const expected = keysOf(source)
    for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
      etcdctl([...source, ...line.split(' ')])
    expect((await stage.kairos('one', ['kv', 'import', '--from-etcd', url])).stderr).to.include('--user')
    const imported = await stage.json('one', ['kv', 'import', '--from-etcd', url, '--user', 'root:secret'])
    expect(imported).to.include({ keys: 508, leases: 1 })

    const [crt, key] = [stage.path('tls.crt'), stage.path('tls.key')]
    const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=etcd -addext subjectAltName=IP:127.0.0.1'
    execFileSync('openssl', [...request.split(' '), '-out', crt, '-keyout', key], { stdio: 'pipe' })
    const { secureUrl } = await start('target', [
      '--cert-file',
      crt,
      '--key-file',
      key,
      '--trusted-ca-file',
      crt,
      '--client-cert-auth',
    ])
    const tls = ['--cacert', crt, '--cert', crt, '--key', key]
    for (const flags of [[], tls.slice(0, 2)])
      expect((await stage.kairos('one', ['kv', 'export', '--to-etcd', secureUrl, ...flags])).stderr).to.include(
        '--cacert, --cert and --key',
      )
    for (const _ of ['first', 'repeated']) await stage.did('one', ['kv', 'export', '--to-etcd', secureUrl, ...tls])
    const target = ['--endpoints', secureUrl, ...tls]
    expect(keysOf(target)).to.deep.equal(expected)
    expect(etcdctl([...target, 'lease', 'timetolive', lease, '--keys'])).to.include('[leased]')
  })
})
