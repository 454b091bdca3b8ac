import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { resolve } from 'node:path'
import { expect } from 'chai'
import { connect } from '../../../../node/app/library/client-node.ts'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { USING_KV } from '../../../helpers/compute/worker-programs.ts'
import { ask, writeTree } from '../../../helpers/content/gateway.ts'
import { startKairos } from '../../../helpers/kairos.ts'
import { until } from '../../../helpers/until.ts'

const SHOP = `import { Hono } from 'hono'
export default new Hono().get('/price/:item', async (c) => c.json(await c.env.call('kv.get', { key: \`shop/\${c.req.param('item')}\` })))`
const answering = (body: string): string => `export default { async fetch(request, env) { ${body} } }`

// test/unit/extras/compute/functions has the failures, streams and limits of a single request.
describe('functions in a cell', () => {
  let cell: RealCell
  const did = async (...args: string[]) => (await cell.stage.did('a', args)).trim()
  async function file(name: string, text: string) {
    await writeFile(cell.stage.path('project', name), text)
    return cell.stage.path('project', name)
  }
  const deploy = async (name, source, ...flags) =>
    did('function', 'deploy', name, await file(`${name}.ts`, source), ...flags)
  const urlOf = async (node, name) => new URL((await cell.stage.did(node, ['function', 'url', name])).trim())
  const visit = ({ port, host }: URL, path = '/', headers = {}) => ask(port, path, { host, ...headers })

  before(async () => {
    cell = await RealCell.of(3)
    await mkdir(cell.stage.path('project'))
    await symlink(resolve('node_modules'), cell.stage.path('project', 'node_modules'))
  })
  after(() => cell?.close())

  it('serves a Hono application on every member, within its rights', async () => {
    await did('kv', 'set', 'shop/tea', '3.50')
    await deploy('shop', SHOP, '--allow', 'kv.read:shop/')
    for (const node of ['a', 'b', 'c'])
      expect((await visit(await urlOf(node, 'shop'), '/price/tea')).text).to.include('3.50')
    await deploy('shop', SHOP, '--no-allow')
    const url = await urlOf('a', 'shop')
    expect(await visit(url, '/price/tea')).to.include({ status: 500, text: 'Internal Server Error' })
    expect(await did('function', 'logs', 'shop')).to.include('function:shop may not kv.read')
    await did('function', 'rollback', 'shop')
    expect((await visit(url, '/price/tea')).status).to.equal(200)
    const other = { host: `other.fn.localhost:${url.port}`, 'x-forwarded-host': url.host }
    expect((await visit(url, '/price/tea', other)).status, 'a function cannot pose as another').to.equal(404)
  })

  it('queues more parallel calls of Workers KV than a request may have open', async () => {
    await did('kv', 'set', 'many/299', 'last')
    const reads = `const names = Array.from({ length: 300 }, (_, at) => String(at))
      await Promise.allSettled(names.slice(0, 20).map((name) => env.KV.put(name, 'forbidden')))
      return new Response((await Promise.all(names.map((name) => env.KV.get(name)))).join(''))`
    await deploy('many', answering(reads), '--kv', 'KV=many/', '--allow', 'kv.read:many/')
    expect((await visit(await urlOf('a', 'many'))).text).to.equal('last')
    await did('function', 'rm', 'many')
  })

  it('offers keys as a namespace, keeps it and the processor time for later versions, and ends it with its rights', async () => {
    await deploy('posts', answering(`return Response.json(await ${USING_KV})`), '--kv', 'KV=blog/', '--cpu', '20s')
    const url = await urlOf('a', 'posts')
    const pages = [
      [[{ name: 'post:a' }, { name: 'post:b' }], false],
      [[{ name: 'post:ü', metadata: { by: 'ann' } }], true],
    ]
    const seen = [{ a: 1 }, { by: 'ann' }, [0, 255], '', 'x', ...pages, null, 3, 'refused', 'refused']
    expect(JSON.parse((await visit(url)).text)).to.eql(seen)
    expect(await did('kv', 'get', 'blog/post:ü')).to.equal('{"a":1}')
    const slow = `for (const end = Date.now() + 1500; Date.now() < end; );
      return Response.json([await env.KV?.get('post:b'), await env.KV?.put('a', '').catch(({ code }) => code)])`
    await deploy('posts', answering(slow), '--allow', 'kv.read:blog/')
    expect((await visit(url)).text).to.equal('["","E_FORBIDDEN"]')
    const last = JSON.parse(await deploy('posts', answering(slow), '--no-allow', '--json'))
    expect([last.allow, last.kv, last.cpuMs]).to.eql([[], undefined, 20_000])
    await did('function', 'rm', 'posts', '--yes')
  })

  it('serves the assets of a version on every member, and lets the script read them', async () => {
    const picture = Buffer.from('89504e470d0a1a0a0000000049444154', 'hex')
    const files = {
      'index.html': 'home',
      'a b/index.html': 'inner',
      'about.html': 'about',
      logo: picture,
      '.env': 'key',
    }
    const folder = await writeTree(cell.stage.path('public'), files)
    const source = answering(`const found = await env.ASSETS?.fetch(new URL('/logo', request.url))
      return new Response('script ' + (await found?.bytes())?.toHex())`)
    await deploy('site', source, '--assets', folder)
    const url = await urlOf('b', 'site')
    const texts = await Promise.all(['/', '/a%20b/', '/about', '/.env', '/%ff'].map((path) => visit(url, path)))
    const own = `script ${picture.toString('hex')}`
    expect(texts.map(({ text }) => text)).to.deep.equal(['home', 'inner', 'about', own, own])
    expect((await visit(url, '/a%20b?c')).headers.location).to.equal('/a%20b/?c')
    const { headers } = await visit(url, '/logo')
    expect(headers).to.include({ 'content-type': 'image/png', 'content-length': '16' })
    expect((await visit(url, '/logo', { 'if-none-match': headers.etag })).status).to.equal(304)
    await deploy('site', source.replace("'script '", "'second '"))
    await until(async () => (await visit(url, '/other')).text === `second ${picture.toString('hex')}`)
    await deploy('site', source, '--no-assets')
    await until(async () => (await visit(url)).text === 'script undefined')
    await did('function', 'rollback', 'site')
    await until(async () => (await visit(url)).text === 'home')

    const again = ['function', 'deploy', 'site', cell.stage.path('project', 'site.ts'), '--assets', folder]
    await writeFile(`${folder}/large`, randomBytes(1_100_000))
    expect((await cell.stage.kairos('a', again)).stderr).to.include('1 MiB when compressed')
    await symlink(cell.stage.path('project'), `${folder}/link`)
    expect((await cell.stage.kairos('a', again)).stderr).to.include('is a link')
  })

  it('fails no request while versions change, and keeps ten of them', async () => {
    const publish = (number) =>
      cell.post('a', 'functions/deploy', {
        name: 'busy',
        script: { main: 'a.js', files: { 'a.js': answering(`return new Response('${number}')`) } },
      })
    await publish(1)
    const urls = [await urlOf('a', 'busy'), await urlOf('b', 'busy')]
    const statuses = new Set()
    let isOver = false
    const visitors = [...urls, ...urls].map(async (url) => {
      do statuses.add((await visit(url)).status)
      while (await Promise.resolve(!isOver))
    })
    try {
      for (let number = 2; number <= 12; number++) await publish(number)
      for (const url of urls) await until(async () => (await visit(url)).text === '12')
    } finally {
      isOver = true
    }
    await Promise.all(visitors)
    expect([...statuses]).to.deep.equal([200])
    const { versions } = await cell.get('c', 'functions/history?name=busy')
    expect(versions.map(({ version }) => version)).to.deep.equal([12, 11, 10, 9, 8, 7, 6, 5, 4, 3])
    expect((await cell.stage.kairos('a', ['function', 'rollback', 'busy', '2'])).stderr).to.include('has no version 2')
  })

  it('keeps a secret through deployments and a restart, and shows it nowhere', async () => {
    const source = answering('console.log(env); return new Response(env.KEY + env.MODE)')
    await deploy('vault', source, '--secret', `KEY=@${await file('key', 'hunter2\n')}`, '--env', 'MODE=a')
    await deploy('vault', source, '--env', 'MODE=b')
    await cell.end('c')
    await cell.run('c')
    await cell.leader()
    expect((await visit(await urlOf('c', 'vault'))).text).to.equal('hunter2b')
    const views = [
      ['function', 'logs', 'vault'],
      ['function', 'history', 'vault'],
      ['function', 'ls'],
    ]
    const shown = (await Promise.all(views.map((view) => cell.stage.did('c', [...view, '--json'])))).join()
    expect(shown).to.include('[secret]').and.not.include('hunter2')
  })

  it('lets a token grant only what it holds, and stops its function when it is revoked', async () => {
    const allow = ['function.deploy:ci-', 'fetch:https://api.example/v1']
    const { token } = await cell.post('a', 'tokens/create', { subject: 'ci', allow })
    const script = await file(
      'ci.ts',
      answering('return new Response(new ReadableStream({ start(to) { setInterval(() => to.enqueue("."), 20) } }))'),
    )
    const tried = async (name, right) =>
      await cell.stage.kairos('a', ['function', 'deploy', name, script, '--allow', right, '--token', token, '--json'])
    for (const [name, right] of [
      ['other', 'fetch:https://api.example/v1/a'],
      ['ci-a', 'kv.read'],
      ['ci-a', 'fetch:https://api.example/v10'],
    ])
      expect(Object.values(await tried(name, right)).join(), right).to.include('E_FORBIDDEN')
    expect((await tried('ci-a', 'fetch:https://api.example/v1/a')).code).to.equal(0)
    const { token: reader } = await cell.post('a', 'tokens/create', {
      subject: 'reader',
      allow: ['function.deploy', 'kv.read'],
    })
    for (const flags of [[], ['--allow', 'kv.read', '--allow', 'kv.read:blog/']]) {
      const words = ['function', 'deploy', 'ci-b', script, '--kv', 'KV=blog/', ...flags, '--token', reader]
      expect((await cell.stage.kairos('a', words)).stderr).to.include('may not kv.write')
    }
    const skill = { allow: ['kv.read'], skill: 'kv.get', params: { key: 'a' } }
    const dev = await connect({ path: cell.stage.path('a'), token })
    const refusal = await dev.call('functions.try', skill).catch(({ message }) => message)
    dev.close()
    expect(refusal, '`function dev` works under a prefix, and grants no more').to.include('ci may not kv.read')
    const url = await urlOf('a', 'ci-a')
    const [open] = await once(
      request({ host: '127.0.0.1', port: url.port, headers: { host: url.host } }).end(),
      'response',
    )
    const ending = open.toArray().catch(() => 'cut')
    await did('token', 'revoke', 'ci')
    expect(await ending).to.equal('cut')
    expect(await visit(url)).to.include({ status: 503, text: '503 Service Unavailable\n' })
    await did('function', 'rm', 'ci-a')
    expect((await visit(url)).status).to.equal(404)
  })

  it('streams the cues of the example, which follow the clock of the mesh', async () => {
    await did('function', 'deploy', 'breath', resolve('bootstrap/examples/functions/breath.ts'), '--allow', 'time.read')
    const { port, host } = await urlOf('b', 'breath')
    const [cues] = await once(request({ host: '127.0.0.1', port, path: '/cues', headers: { host } }).end(), 'response')
    const [first] = await cues.take(1).toArray()
    expect(String(first)).to.match(/^data: \{"cue":"(in","sinceMs":\d+0|out","sinceMs":\d+5)000\}\n\n/)
  })

  it('develops against the node, and keeps the last version that loaded', async () => {
    const script = await file('dev.ts', SHOP)
    const dev = cell.stage.watch(
      startKairos(['--path', cell.stage.path('a'), 'function', 'dev', script, '--port', '0']),
    )
    let printed = ''
    dev.child.stdout.on('data', (chunk) => (printed += chunk))
    const url = new URL(await dev.until('it serves', async () => /http:\S+\/\n/.exec(printed)?.[0]))
    await did('kv', 'set', 'shop/milk', '1.20')
    expect((await visit(url, '/price/milk')).text).to.include('1.20')
    await file('dev.ts', 'let 1')
    await dev.until('the mistake is reported', async () => /not reloaded: .*dev\.ts:1: SyntaxError/.test(printed))
    expect((await visit(url, '/price/milk')).status).to.equal(200)
    await file(
      'dev.ts',
      answering('return new Response(await env.call("kv.put", { key: "a", value: "b" }).catch((e) => e.message))'),
    )
    await dev.until('it reloads', async () => (await visit(url)).text.includes('needs a right from --allow'))
    await dev.stop('SIGINT')
  })
})
