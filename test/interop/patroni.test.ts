import { execFile, execFileSync } from 'node:child_process'
import { globSync } from 'node:fs'
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { startEtcdCell } from '../helpers/keys/etcd-cell.ts'
import { requestJson } from '../helpers/keys/etcd-client.ts'
import { freePort } from '../helpers/ports.ts'
import { requireProgram, startServer } from './programs.ts'
import { makeEnvironment } from './python.ts'

/** PostgreSQL refuses to run as root, so root runs it as the user nobody. */
const USER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {}
/** Debian keeps PostgreSQL's servers outside the PATH. */
const PATH = [process.env['PATH'], ...globSync('/usr/lib/postgresql/*/bin')].join(delimiter)
const PROCESS = { ...USER, cwd: tmpdir(), env: { PATH } }
const PATRONI = ['patroni==4.1.6', 'psycopg2-binary==2.9.13', 'python-etcd==0.4.5']
const RIGHTS = ['--allow', 'kv.read:/service/', '--allow', 'kv.write:/service/']

async function startPatroni(directory: string, name: string, etcd3: object) {
  const [rest, port] = [`127.0.0.1:${await freePort()}`, await freePort()]
  const config = {
    scope: 'shop',
    name,
    etcd3,
    restapi: { listen: rest, connect_address: rest },
    watchdog: { mode: 'off' },
    bootstrap: { dcs: { ttl: 30, loop_wait: 2, retry_timeout: 14 }, initdb: ['no-sync', { auth: 'trust' }] },
    postgresql: {
      listen: `127.0.0.1:${port}`,
      connect_address: `127.0.0.1:${port}`,
      data_dir: join(directory, name),
      pgpass: join(directory, `${name}.pgpass`),
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
      parameters: { unix_socket_directories: directory, fsync: 'off', shared_buffers: '16MB' },
      basebackup: { checkpoint: 'fast' },
    },
  }
  const file = join(directory, `${name}.yaml`)
  await writeFile(file, JSON.stringify(config), { mode: 0o644 })
  const server = startServer(join(directory, 'python', 'bin', 'patroni'), [file], PROCESS)
  const status = async () => (await requestJson(`http://${rest}/patroni`).catch(() => undefined))?.body ?? {}
  const psql = ['-XAt', '-h', '127.0.0.1', '-p', String(port), '-U', 'postgres', '-c']
  const sql = async (text) => (await promisify(execFile)('psql', [...psql, text], PROCESS)).stdout.trim()
  return {
    ...server,
    status,
    sql,
    becomes: (role) =>
      server.until(`${name} is the ${role}`, async () => {
        const now = await status()
        return now.state === 'running' && now.role === role && !now.cluster_unlocked
      }),
    has: (rows) =>
      server.until(`${name} has ${rows}`, async () => (await sql('table orders').catch(() => '')) === rows),
    /** Ends Patroni without letting it give up its lock, and then its PostgreSQL. */
    async crash() {
      await server.stop('SIGKILL')
      if ((await readFile(join(directory, name, 'postmaster.pid')).catch(() => undefined)) !== undefined)
        execFileSync('pg_ctl', ['stop', '-m', 'immediate', '-D', join(directory, name)], {
          ...PROCESS,
          stdio: 'ignore',
        })
    },
  }
}

describe('Patroni', () => {
  let cell, directory, one, two, withCertificate, withPassword
  const leaderKey = async () => (await cell.stage.did(cell.running[0], ['kv', 'get', '/service/shop/leader'])).trim()

  before(async () => {
    requireProgram('python3', 'install Python with its module venv, where every user can read it', PROCESS)
    requireProgram('initdb', 'Debian has it in the package postgresql', PROCESS)
    const started = await startEtcdCell('etcd.port', { apart: true })
    cell = started.cell
    const issued = await started.certify('patroni', ...RIGHTS)
    directory = await mkdtemp(join(tmpdir(), 'patroni-'))
    await cp(issued.directory, directory, { recursive: true })
    // The cache of the other tests, and the first Python on the PATH, may lie where PostgreSQL's user cannot read.
    const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], PROCESS)
    await makeEnvironment(String(python).trim(), join(directory, 'python'), PATRONI)
    if (USER.uid !== undefined) execFileSync('chown', ['-R', `${USER.uid}:${USER.gid}`, directory])
    // Patroni is told only of the member that the test kills, so it must find the others through MemberList.
    const common = { protocol: 'https', hosts: new URL(started.urls.a).host, cacert: join(directory, 'ca.crt') }
    withCertificate = { ...common, cert: join(directory, 'client.crt'), key: join(directory, 'client.key') }
    withPassword = { ...common, username: 'patroni', password: issued.token }
  })
  after(async () => {
    await Promise.all([one?.crash(), two?.crash()])
    await cell?.close()
    if (directory !== undefined) await rm(directory, { recursive: true, force: true })
  })

  it('elects a primary, and a replica follows it; one has a certificate and the other a password', async () => {
    one = await startPatroni(directory, 'one', withCertificate)
    await one.becomes('primary')
    two = await startPatroni(directory, 'two', withPassword)
    await two.becomes('replica')
    await one.sql('create table orders as select 1 as id')
    await two.has('1')
    expect(await leaderKey()).to.equal('one')
  })

  it('keeps its primary when the leader of the cell is killed', async () => {
    if ((await cell.leader()) !== 'a') await cell.stage.did(await cell.leader(), ['cell', 'transfer', 'a'])
    await cell.kill('a')
    await cell.leader()
    const killedAt = Date.now() / 1000
    for (const member of [one, two])
      await member.until('Patroni reads from the cell', async () => (await member.status()).dcs_last_seen > killedAt)
    await one.sql('insert into orders values (2)')
    await two.has('1\n2')
    expect(await one.status()).to.include({ role: 'primary', timeline: 1 })
    expect(await leaderKey()).to.equal('one')
  })

  it('promotes the replica when the lease of a crashed primary expires', async () => {
    await one.crash()
    await two.becomes('primary')
    await two.sql('insert into orders values (3)')
    expect(await two.sql('table orders')).to.equal('1\n2\n3')
    expect(await leaderKey()).to.equal('two')
  })
})
