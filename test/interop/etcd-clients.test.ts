import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp } from 'node:fs/promises'
import { expect } from 'chai'
import { endpointOf, EtcdClient } from '../helpers/keys/etcd-client.ts'
import { requireEtcdProgram } from '../helpers/keys/etcd-server.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

/** `ETCD_CLIENTS` may name several programs, separated by commas, to test other versions. */
const PROGRAMS = (process.env['ETCD_CLIENTS'] ?? 'etcdctl').split(',')

describe('etcd’s clients', () => {
  let stage: Stage
  let url, token, secure
  const children = []
  const found = async (name, env = {}) => {
    await stage.did(name, ['init', '--name', name, '--profile', 'test'])
    await stage.runApart(name, [], { env })
    return endpointOf(stage.path(name))
  }

  before(async () => {
    stage = await Stage.open()
    const [cert, key] = [stage.path('cert.pem'), stage.path('key.pem')]
    const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1'
    execFileSync('openssl', [...request.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' })
    secure = { ...(await found('tls', { KAIROS_API_TLS_CERT: cert, KAIROS_API_TLS_KEY: key })), cert }
    url = (await found('one')).url
    const create = ['token', 'create', 'app', '--allow', 'kv.read', '--allow', 'kv.write', '--for', '1h', '-q']
    token = (await stage.did('one', create)).trim()
  })
  after(async () => {
    for (const child of children) child.kill('SIGKILL')
    await stage?.close()
  })

  for (const program of PROGRAMS) {
    describe(program, () => {
      const start = (args, flags = ['--endpoints', url, '--user', `app:${token}`]) => {
        const child = spawn(program, ['--command-timeout=60s', '--dial-timeout=60s', ...flags, ...args], {
          cwd: stage.path('one'),
        })
        const running = { child, text: '', code: once(child, 'close').then(([code]) => code) }
        for (const output of [child.stdout, child.stderr]) output.on('data', (chunk) => (running.text += chunk))
        children.push(child)
        return running
      }
      const finished = async (running, code = 0) => {
        expect(await running.code, running.text).to.equal(code)
        return running.text
      }
      const ctl = (...args) => finished(start(args))
      const shows = (running, text) => eventually(text, async () => running.text.includes(text))
      before(() => requireEtcdProgram(program))

      it('puts, gets, deletes and runs transactions', async () => {
        expect(await ctl('put', 'app/a', '1')).to.equal('OK\n')
        const txn = start(['txn'])
        txn.child.stdin.end('value("app/a") = "1"\n\nput app/b 2\n\nget app/a\n\n')
        expect(await finished(txn)).to.equal('SUCCESS\n\nOK\n')
        expect(await ctl('get', 'app/', '--prefix')).to.equal('app/a\n1\napp/b\n2\n')
        expect(await ctl('del', 'app/', '--prefix')).to.equal('2\n')
        expect(await finished(start(['get', 'a', '--rev', '99999']), 1)).to.include('Error: etcdserver: mvcc: required')
        expect(await finished(start(['user', 'list']), 1)).to.include('Unimplemented')
      })

      it('watches a key until its lease expires', async () => {
        const [, lease] = /lease (\w+) granted with TTL\(60s\)/.exec(await ctl('lease', 'grant', '60'))
        const { header } = JSON.parse(await ctl('put', 'seen', 'x', '--lease', lease, '-w', 'json'))
        const watch = start(['watch', 'seen', '--rev', String(header.revision)])
        expect(await ctl('lease', 'keep-alive', '--once', lease)).to.include('keepalived with TTL(60)')
        expect(await ctl('lease', 'timetolive', lease, '--keys')).to.include('attached keys([seen])')
        expect(await ctl('lease', 'list')).to.include(lease)
        await ctl('lease', 'revoke', lease)
        expect(await ctl('lease', 'timetolive', lease)).to.include('already expired')
        await shows(watch, 'PUT\nseen\nx\nDELETE\nseen\n')
      })

      it('hands a lock and a leadership to the next contender', async () => {
        for (const [verb, ...more] of [['lock'], ['elect', 'me']]) {
          const first = start([verb, verb, ...more])
          await shows(first, `${verb}/`)
          const second = start([verb, verb, ...more])
          const count = async () => JSON.parse(await ctl('get', `${verb}/`, '--prefix', '-w', 'json')).count
          await eventually('two contenders', async () => (await count()) === 2)
          expect(second.text).to.equal('')
          first.child.kill('SIGINT')
          await shows(second, `${verb}/`)
          second.child.kill('SIGINT')
          await second.code
        }
        expect(await ctl('lock', 'job', 'echo', 'held')).to.equal('held\n')
      })

      it('shows the status, the health and the members', async () => {
        expect(await ctl('endpoint', 'status')).to.match(/3\.6\.0.*true, false/)
        expect(await ctl('endpoint', 'health')).to.include('is healthy')
        expect(await ctl('member', 'list')).to.match(/^\w+, started, one, \/p2p\/\w+, http:.*, false\n$/)
        expect(await ctl('alarm', 'list')).to.equal('')
      })

      it('finds the members with a client certificate', async () => {
        const pki = await mkdtemp(stage.path('pki-'))
        await stage.did('one', ['token', 'create', 'admin', '--allow', 'kv.read', '--certificate', pki])
        const files = ['--cacert', `${pki}/ca.crt`, '--cert', `${pki}/client.crt`, '--key', `${pki}/client.key`]
        const tls = ['--endpoints', url.replace('http:', 'https:'), ...files]
        expect(await finished(start(['endpoint', 'health', '--cluster'], tls))).to.include(`${tls[1]} is healthy`)
      })

      it('connects with TLS and through the socket', async () => {
        const tls = ['--endpoints', secure.url, '--cacert', secure.cert, '--user', `root:${secure.token}`]
        await finished(start(['put', 'secret', 's'.repeat(100_000)], tls))
        expect(await finished(start(['get', 'secret'], tls))).to.have.length(100_008)
        expect(await finished(start(['lock', 'job', 'echo', 'held'], tls))).to.equal('held\n')
        const socket = ['--endpoints', `unix://${stage.path('one', 'api.sock')}`, '--user', `app:${token}`]
        expect(await finished(start(['put', 'local', '1'], socket))).to.equal('OK\n')
        expect(await finished(start(['lock', 'job', 'echo', 'held'], socket))).to.equal('held\n')
        expect(await finished(start(['endpoint', 'status'], tls))).to.include('3.6.0')
      })
    })
  }

  it('etcd3 reads, writes, watches, locks, elects and runs software transactions (short)', async () => {
    const { Etcd3 } = await (await installPackages('etcd3@1.1.2')).load('etcd3')
    const client = new Etcd3({ hosts: url, auth: { username: 'app', password: token } })
    try {
      const space = client.namespace('npm/')
      const watcher = await space.watch().prefix('').withPreviousKV().create()
      const deleted = once(watcher, 'delete')
      const lease = space.lease(2, { autoKeepAlive: false })
      await lease.put('brief').value('x')
      expect(String((await deleted)[1].value)).to.equal('x')
      await watcher.cancel()
      await space.put('count').value(0)
      const add = () =>
        space.stm({ retries: 20 }).transact(async (tx) => tx.put('count').value((await tx.get('count').number()) + 1))
      await Promise.all([add(), add(), add()])
      expect(await space.getAll().numbers()).to.deep.equal({ count: 3 })
      const lock = await space.lock('lock').acquire()
      expect(
        await space
          .lock('lock')
          .acquire()
          .catch((error) => error.constructor.name),
      ).to.equal('EtcdLockFailedError')
      await lock.release()
      const campaign = client.election('npm').campaign('me')
      await campaign.wait()
      const observer = await client.election('npm').observe()
      expect(observer.leader()).to.equal('me')
      await observer.cancel()
      await campaign.resign()
    } finally {
      client.close()
    }
  })

  // This comes last, because the cell does not recover from it.
  describe('without a quorum', () => {
    it('only the streams that require a leader end', async () => {
      await stage.did('two', ['init', '--name', 'two', '--profile', 'test'])
      await stage.did('two', ['join', (await stage.did('one', ['invite', '--role', 'full', '-q'])).trim()])
      const two = await stage.runApart('two')
      const client = await EtcdClient.of(stage.path('one'))
      const voters = async () => (await client.call('MemberList')).members.filter(({ isLearner }) => !isLearner)
      await eventually('two voters', async () => (await voters()).length === 2)
      const streams = [client.stream('Watch', { hasleader: 'true' }), client.stream('Watch')]
      for (const stream of streams) stream.send({ create: { key: Buffer.from('a') } })
      await Promise.all(streams.map((stream) => stream.next()))
      await two.stop('SIGKILL')
      expect(await streams[0].ended).to.include({ status: 14, message: 'etcdserver: no leader' })
      expect((await client.call('Status')).errors).to.deep.equal(['etcdserver: no leader'])
      streams[1].send({ progress: {} })
      expect((await streams[1].next()).header.revision).to.be.above(0)
      client.close()
    })
  })
})
