import { once } from 'node:events'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect } from 'chai'
import { APPS, REQUESTS, seenOf } from '../helpers/compute/function-apps.ts'
import { answering, CODED, FORMS, readingForms, USING_KV } from '../helpers/compute/worker-programs.ts'
import { startGateway } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { PACKAGES, PROGRAMS, TSCONFIG } from './function-programs.ts'
import { installPackages } from './npm.ts'
import { startWorkerd } from './workerd.ts'

describe('a function on the gateway', () => {
  let stage: Stage
  let port: number

  before(async () => {
    stage = await Stage.open()
    ;({ port } = await startGateway(stage, 'one'))
    const { folder } = await installPackages(...PACKAGES)
    await symlink(join(folder, 'node_modules'), stage.path('node_modules'))
    await writeFile(stage.path('tsconfig.json'), JSON.stringify(TSCONFIG))
  })
  after(() => stage?.close())

  /** @returns the status of the last answer */
  async function compare(
    name: string,
    source: string,
    requests: typeof REQUESTS,
    ...flags: string[]
  ): Promise<unknown> {
    const file = stage.path(`${name}.tsx`)
    await writeFile(file, source)
    await stage.did('one', ['function', 'deploy', name, file, ...flags])
    const workerd = await startWorkerd(file)
    let status: unknown
    try {
      for (const [path, init] of requests) {
        const headers = { ...init?.headers, cookie: 'c=3', 'x-forwarded-host': `${name}.fn.localhost` }
        const seen = async (at: number) =>
          seenOf(await fetch(`http://127.0.0.1:${at}/${path}`, { ...init, headers, redirect: 'manual' }))
        const [ours, theirs] = [await seen(port), await seen(workerd.port)]
        expect(ours, path).to.deep.equal(theirs)
        ;[status] = ours
      }
      return status
    } finally {
      await workerd.stop()
    }
  }

  for (const [name, source] of Object.entries(APPS))
    it(`gives the answers that an application of ${name} gives under workerd`, () => compare(name, source, REQUESTS))

  for (const [name, source] of Object.entries(PROGRAMS))
    it(`computes what workerd computes: ${name}`, async () => {
      expect(await compare(name, source, [['']])).to.equal(200)
    })

  const agrees = async (name: string, expression: string, flags: string[] = [], imports = '') => {
    // The request that waits for workerd must not change the namespace.
    const source = answering(`(request.method === 'HEAD' || ${expression})`, imports)
    expect(await compare(name, source, [['']], ...flags)).to.equal(200)
  }

  it('reads the forms that workerd reads', () => agrees('uploads', readingForms(FORMS)))

  it('has the namespace that workerd has', () => agrees('entries', USING_KV, ['--kv', 'KV=entries/']))

  it('hashes a password with bcrypt when it has more processor time', () =>
    agrees(
      'bcrypt',
      `hash('secret', '$2b$10$${'a'.repeat(21)}e')`,
      ['--cpu', '30s'],
      `import { hash } from 'bcryptjs'`,
    ))

  it('decodes the answers that workerd decodes', async () => {
    const server = createServer(({ url }, out) =>
      out.writeHead(200, { 'content-encoding': url.slice(1) }).end(CODED[url.slice(1)]),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const at = `http://127.0.0.1:${server.address().port}/`
    const reading = `Promise.all(['gzip', 'br'].map(async (coding) => (await fetch('${at}' + coding)).json()))`
    await agrees('coded', reading, ['--allow', `fetch:${at}`]).finally(() => server.close().closeAllConnections())
  })

  it('gives the ranges of an asset that workerd gives of a file', async () => {
    await mkdir(stage.path('public'))
    for (const folder of ['', 'public']) await writeFile(stage.path(folder, 'digits.txt'), '0123456789')
    const reading = `Promise.all(['2-4', '7-', '-2', '8-99', '10-'].map(async (range) => {
      const got = await env.ASSETS.fetch('http://assets/digits.txt', { headers: { range: 'bytes=' + range } })
      return [got.status, got.headers.get('content-range'), got.ok && (await got.text())] }))`
    await agrees('ranges', reading, ['--assets', stage.path('public')])
  })
})
