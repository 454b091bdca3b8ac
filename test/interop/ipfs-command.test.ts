import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { chmod, lstat, mkdir, readFile, symlink, utimes, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { writeTree } from '../helpers/content/gateway.ts'
import { ALL_RIGHTS, startForClients } from '../helpers/content/ipfs-clients.ts'
import { startKubo } from '../helpers/content/kubo-daemon.ts'
import { eventually, Stage } from '../helpers/processes.ts'

/** With names of 222 bytes, 1024 entries are exactly the largest directory that Kubo leaves unsharded. */
const many = (folder, count) =>
  Array.from({ length: count }, (_, at) => [`${folder}/${String(at).padStart(222, 'n')}`, `${at % 7}`])
const FILES = { empty: '', 'ü +%20.txt': 'odd', chunk: randomBytes(262_144), 'docs/large': randomBytes(700_000) }

describe('the `ipfs` command', () => {
  let stage, node, kubo, token, tree, root
  const ours = (...args) =>
    kubo.ipfs('--api', `/ip4/127.0.0.1/tcp/${node.port}`, '--api-auth', `bearer:${token}`, ...args)
  const lines = (text) => text.split('\n').sort()
  async function same(...args) {
    const answer = await ours(...args)
    expect(lines(answer), args.join(' ')).to.deep.equal(lines(await kubo.ipfs(...args)))
    return answer
  }

  before(async () => {
    stage = await Stage.open()
    kubo = await startKubo(stage.path('kubo'))
    node = await startForClients(stage)
    token = await node.token('laptop', ...ALL_RIGHTS)
    tree = await writeTree(stage.path('tree'), FILES)
    await mkdir(`${tree}/nothing`)
    await symlink('docs/large', `${tree}/link`)
    root = await kubo.ipfs('add', '-rQ', tree)
  })
  after(() => Promise.resolve(kubo?.stop()).then(() => stage.close()))

  it('gets the CIDs of Kubo from `add`, as `kairos add` does', async () => {
    expect(await same('add', '-r', '--progress=false', tree)).to.include(root)
    await same('add', '-nwq', `${tree}/chunk`, `${tree}/empty`)
    for (const options of [['--cid-version=0'], ['--cid-version=1'], ['--raw-leaves'], ['--chunker=size-1000']])
      expect(await node.did('add', '-rnQ', tree, ...options), `${options}`).to.equal(
        await same('add', '-rnQ', tree, ...options),
      )
    expect(await node.did('add', '-rQ', tree, '--cid-version=1', '--no-raw-leaves')).to.equal(
      await same('add', '-rnQ', tree, '--cid-version=1', '--raw-leaves=false'),
    )
  })

  it('keeps modes and times with the CIDs of Kubo, and each program gets the tree of the other', async () => {
    const files = {
      ...FILES,
      'run.sh': 'exit',
      'logs/a.log': 'a',
      'b.log': 'b',
      ...Object.fromEntries(many('sharded', 1025)),
    }
    const project = await writeTree(stage.path('project'), files)
    await mkdir(`${project}/nothing`, { mode: 0o700 })
    await symlink('run.sh', `${project}/link`)
    await chmod(`${project}/run.sh`, 0o755)
    await chmod(`${project}/docs`, 0o3755)
    await utimes(`${project}/run.sh`, 1_430_000_000, 1_430_000_000)
    const both = ['--preserve-mode', '--preserve-mtime', '--ignore=*.log']
    for (const options of [[both[0]], [both[1]], [both[2], '--cid-version=0'], [...both, '--cid-version=1']])
      expect(await node.did('add', '-rnQ', project, ...options), `${options}`).to.equal(
        await same('add', '-rQ', project, ...options),
      )
    await same('add', '-nwQ', `${project}/run.sh`, '--preserve-mode', '--preserve-mtime')
    const cid = await kubo.ipfs('add', '-rQ', project, ...both)
    expect(await node.did('add', '-rQ', project, '--pin', ...both)).to.equal(cid)
    // The blocks are the same at both, because the CID is.
    await node.did('get', cid, '-o', stage.path('by-kairos'))
    await kubo.ipfs('get', cid, '-o', stage.path('by-kubo'))
    await ours('get', cid, '-o', stage.path('through-api'))
    for (const copy of ['by-kairos', 'by-kubo', 'through-api'])
      for (const path of ['run.sh', 'nothing', 'docs/large']) {
        const [got, own] = await Promise.all([stage.path(copy, path), `${project}/${path}`].map((one) => lstat(one)))
        expect([got.mode, Math.floor(got.mtimeMs / 1000)], `${copy}/${path}`).to.deep.equal([
          own.mode,
          Math.floor(own.mtimeMs / 1000),
        ])
      }
  })

  it('shards directories at the same size as Kubo', async () => {
    const large = await writeTree(
      stage.path('large'),
      Object.fromEntries([...many('flat', 1024), ...many('sharded', 1025)]),
    )
    const cid = await same('add', '-rQ', large)
    expect(await node.did('add', '-rnQ', large, '--cid-version=0')).to.equal(cid)
    await same('add', '-rnQ', large, '--cid-version=1')
  })

  it('reads files, blocks and archives', async () => {
    await same('cat', `/ipfs/${root}/ü +%20.txt`, `${root}/ü +%20.txt`, '--offset=1', '--length=4')
    for (const command of ['ls', 'ls --stream', 'resolve', 'dag resolve', 'block stat'])
      await same(...command.split(' '), `/ipfs/${root}/docs`)
    await ours('get', root, '-o', stage.path('got'))
    expect((await readFile(stage.path('got', 'link'))).equals(FILES['docs/large'])).to.equal(true)
    const api = ['--api', `/ip4/127.0.0.1/tcp/${node.port}`, '--api-auth', `bearer:${token}`]
    const env = { ...process.env, IPFS_PATH: stage.path('kubo') }
    const { stdout } = await promisify(execFile)('ipfs', [...api, 'dag', 'export', root], {
      env,
      encoding: 'buffer',
      maxBuffer: 2 ** 22,
    })
    await writeFile(stage.path('tree.car'), stdout)
    expect(await same('dag', 'import', stage.path('tree.car'))).to.include('success')
  })

  it('puts blocks, pins them and publishes names', async () => {
    await writeFile(stage.path('node.json'), JSON.stringify({ a: { b: 1, to: { '/': root } } }))
    const [dag, raw] = [
      await same('dag', 'put', stage.path('node.json')),
      await same('block', 'put', stage.path('node.json')),
    ]
    for (const path of ['a/b', 'a/to/docs/large']) await same('dag', 'resolve', `${dag}/${path}`)
    for (const command of [
      `block get ${raw}`,
      `pin add ${raw}`,
      `pin ls ${raw}`,
      `pin rm ${raw}`,
      `pin update ${root} ${dag}`,
    ])
      await same(...command.split(' '))
    expect(await ours('pin', 'ls', '--type=recursive'))
      .to.include(`${dag} recursive`)
      .and.not.include(root)
    const name = await ours('name', 'publish', '-Q', `/ipfs/${raw}`)
    expect(await ours('name', 'resolve', name)).to.equal(`/ipfs/${raw}`)
    expect(await ours('id', '-f', '<id>')).to.equal(node.peerId)
    expect(await ours('repo', 'stat')).to.include('NumObjects')
  })

  it('reads, measures and walks a DAG', async () => {
    const twice = await writeTree(stage.path('twice'), { 'a/b/c': FILES.chunk, 'a/d': 'd', 'b/c': FILES.chunk, z: 'd' })
    const shared = await same('add', '-rQ', '--cid-version=1', twice)
    await writeFile(stage.path('doc.json'), JSON.stringify({ list: [1, { to: { '/': shared } }], text: 'ü' }))
    const doc = await same('dag', 'put', stage.path('doc.json'))
    for (const path of [root, `${shared}/z`, doc, `${doc}/list/1`, `${doc}/text`, `${doc}/list/1/to/a`])
      await same('dag', 'get', path)
    await same('dag', 'get', '--output-codec=dag-cbor', doc)
    await same('dag', 'get', '--output-codec=raw', `${shared}/z`)
    for (const roots of [[root], [doc, shared, `${shared}/a`]]) await same('dag', 'stat', ...roots)
    for (const options of ['-u', '-r', '-ru', '-re', '-ru --max-depth=2', '-r --format=<src>:<linkname>:<dst>']) {
      const args = ['refs', ...options.split(' '), shared, root, doc]
      expect(await ours(...args), options).to.equal(await kubo.ipfs(...args))
    }
    expect(await ours('dag', 'stat', `${doc}/text`).catch(({ stderr }) => stderr)).to.include('ends inside a block')
  })

  it('lists the connected members', async () => {
    expect(await ours('swarm', 'peers')).to.equal('')
    const ticket = (await node.did('invite', '--role', 'light', '--allow', 'all', '-q')).trim()
    await stage.did('two', ['join', ticket, '--name', 'two', '--profile', 'test'])
    await stage.run('two', { KAIROS_SIGNAL_SOURCE: 'none' })
    const id = (await stage.json('two', ['id'])).peerId
    await eventually('the member is connected', async () => (await ours('swarm', 'peers')).includes(id))
    expect(await ours('swarm', 'peers', '-v')).to.match(/^\/ip4\/127\.0\.0\.1\/tcp\/\d+\S*\/p2p\/\w+ \S+ (in|out)bound/)
  })

  it('uses the mesh as a remote pinning service', async () => {
    const remote = (verb, ...args) => kubo.ipfs('pin', 'remote', verb, '--service=home', ...args)
    await kubo.ipfs('pin', 'remote', 'service', 'add', 'home', `${node.url}/pinning`, token)
    expect(await remote('add', '--name=tree', root)).to.match(/Status:\s+pinned/)
    expect(await remote('ls')).to.equal(`${root}\tpinned\ttree`)
    expect(await kubo.ipfs('pin', 'remote', 'service', 'ls', '--stat')).to.include('0/0/1/0')
    await remote('rm', '--name=tree')
    expect(await remote('ls')).to.equal('')
  })
})
