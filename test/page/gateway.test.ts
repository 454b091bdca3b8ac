import { expect } from 'chai'
import { startGateway, writeTree } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking } from './browser.ts'

describe('sites on the gateway, in a browser that is signed in to the page', () => {
  let stage, looking, port, api, hostile, friendly
  const did = async (...args) => (await stage.did('one', args)).trim()
  const publish = async (name, html) =>
    did('add', '-rQ', await writeTree(stage.path(name), { 'index.html': html }), '--name', name, '--pin', '--public')
  const urlOf = (cid) => `http://${cid}.ipfs.localhost:${port}/`

  before(async () => {
    stage = await Stage.open()
    ;({ port } = await startGateway(stage, 'one'))
    friendly = await publish(
      'friendly',
      '<!DOCTYPE html><script>localStorage.note = "mine"; document.cookie = "a=b"</script>',
    )
    hostile = await publish('hostile', '<!DOCTYPE html><title>still</title><script>document.title = "ran"</script>')
    const url = await did('ui', '--no-open')
    api = new URL(url).origin
    looking = await Looking.at(url)
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('links to each public pin', async () => {
    const { page } = looking
    await page.getByRole('link', { name: 'Content', exact: true }).click()
    expect(await page.locator('.sites').getByRole('link', { name: 'friendly' }).getAttribute('href')).to.equal(
      urlOf(friendly),
    )
  })

  async function deployHostile() {
    const answer =
      'new Response(`<!DOCTYPE html><title>still</title><script>document.title = "ran${headers.get("cookie") ?? ""}"</script>`, { headers: { "content-type": "text/html" } })'
    await writeTree(stage.path(), { 'hostile.js': `export default { fetch: ({ headers }) => ${answer} }` })
    await did('function', 'deploy', 'hostile', stage.path('hostile.js'))
    return did('function', 'url', 'hostile')
  }

  for (const [kind, addressOf] of Object.entries({ site: () => urlOf(hostile), function: deployHostile }))
    it(`lets a ${kind} neither call the API nor read the data of another site`, async () => {
      const { page } = looking
      await page.goto(urlOf(friendly))
      expect(await page.evaluate('localStorage.note')).to.equal('mine')
      await page.goto(await addressOf())
      const found = await page.evaluate(
        async ({ api, other, cid }) => {
          const tried = (work) => Promise.try(work).then(String, () => 'refused')
          const removal = { method: 'POST', credentials: 'include', body: JSON.stringify({ path: cid }) }
          await tried(() => fetch(`${api}/api/v1/pins/rm`, { ...removal, mode: 'no-cors' }))
          const frame = Object.assign(document.createElement('iframe'), { src: other })
          await new Promise((resolve) => document.documentElement.appendChild(frame).addEventListener('load', resolve))
          return {
            title: document.title,
            own: [localStorage.length, document.cookie],
            read: await tried(() => fetch(`${api}/api/v1/pins`, { credentials: 'include' })),
            write: await tried(() =>
              fetch(`${api}/api/v1/pins/rm`, { ...removal, headers: { 'content-type': 'application/json' } }),
            ),
            other: await tried(() => frame.contentWindow.localStorage.note),
          }
        },
        { api, other: urlOf(friendly), cid: friendly },
      )
      expect(found).to.deep.equal({ title: 'ran', own: [0, ''], read: 'refused', write: 'refused', other: 'refused' })
      expect(await did('pin', 'ls', '-q')).to.include(friendly)
    })

  it('runs no script on the host that the gateway shares with the API', async () => {
    await looking.page.goto(`http://127.0.0.1:${port}/ipfs/${hostile}/`)
    expect(await looking.page.evaluate('[document.title, origin]')).to.deep.equal(['still', 'null'])
  })
})
