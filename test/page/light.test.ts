import { readFile, writeFile } from 'node:fs/promises'
import { assert } from 'chai'
import type { PeerRow } from '../../node/app/start/operations.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

/** Of several blocks. */
const FILE = Buffer.alloc(3_000_000, 'a file that the mesh keeps\n')

describe('the page as a light node', function () {
  // Each looks at what the one before has left.
  this.bail(true)
  let mesh: Operators
  let looking: Looking

  before(async () => {
    mesh = await Operators.open()
    // One that can go on without the other, which serves the page.
    await mesh.found(['alpha', 'beta'], 500, ['alpha=3'])
    await runBoth()
    await mesh.reach(2, ['alpha', 'beta'])
    looking = await Looking.at((await mesh.stage.did('beta', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await mesh?.close()
  })

  const sees = (text: string | RegExp) => looking.page.locator('light-panel').getByText(text).first().waitFor()
  const press = (name: string) => looking.page.getByRole('button', { name, exact: true }).click()

  /** Where they have not listened before. */
  async function runBoth(env: NodeJS.ProcessEnv = {}): Promise<void> {
    const [alpha, beta] = [await freePort(), await freePort()].map((port) => `/ip4/127.0.0.1/tcp/${port}/ws`)
    await mesh.run('alpha', { KAIROS_NETWORK_LISTEN: alpha, KAIROS_NETWORK_BOOTSTRAP: beta })
    await mesh.runApart('beta', { KAIROS_NETWORK_LISTEN: beta, KAIROS_NETWORK_BOOTSTRAP: alpha, ...env }, INSTALLED)
  }

  /** The newest epoch that the browser has verified. */
  async function verified(): Promise<number> {
    const text = await looking.page.locator('light-panel').innerText()
    return Number(/verified epoch ([\d,]+)/.exec(text)?.[1]?.replace(',', '') ?? 0)
  }

  it('joins by one click, and all see it (short)', async () => {
    await looking.inspect('light-outside')
    await press('Join with this browser')
    await sees(/is a light node/)
    await looking.page
      .locator('mesh-room .nodes')
      .getByText(/^browser-/)
      .waitFor()
    await eventually('alpha is connected to it', async () => {
      const { peers } = await mesh.stage.json<{ peers: PeerRow[] }>('alpha', ['peers'])
      return peers.some(({ name, role, connected }) => name.startsWith('browser-') && role === 'light' && connected)
    })
  })

  it('hears the signals itself, and verifies epochs starting from the genesis', async () => {
    await sees(/receives reports from 2 signals/)
    await sees(/starting from the genesis/)
    await looking.inspect('light')
  })

  it('fetches what is pinned (short)', async () => {
    await writeFile(mesh.stage.path('file'), FILE)
    await mesh.stage.did('beta', ['add', '--pin', '--name', 'file.txt', '-q', mesh.stage.path('file')])
    const { page } = looking
    await page.getByRole('link', { name: 'Content', exact: true }).click()
    await page.getByRole('link', { name: 'file.txt', exact: true }).click()
    const [saved] = await Promise.all([page.waitForEvent('download'), press('Download through this browser')])
    assert.equal(saved.suggestedFilename(), 'file.txt')
    assert.isTrue(FILE.equals(await readFile(await saved.path())))
    await looking.inspect('light-pin')
    await page.getByRole('link', { name: 'Mesh', exact: true }).click()
  })

  it('keeps its script when a new version of the page is installed', async () => {
    const { page } = looking
    await page.evaluate(`(async () => {
      const [name] = (await caches.keys()).filter((one) => one.startsWith('page-'))
      await (await caches.open('page-older')).put('page/light.js', await caches.match('page/light.js'))
      await caches.delete(name)
    })()`)
    const address = page.url()
    // A browser may revive a registration whose last client has not ended yet, and then installs nothing.
    await eventually('the older version is gone', async () => {
      await page.evaluate('navigator.serviceWorker.ready.then((one) => one.unregister())')
      await page.goto('about:blank')
      await page.goto(address)
      await page.evaluate('navigator.serviceWorker.ready.then(() => true)')
      await page.waitForFunction(`navigator.serviceWorker.controller?.state === 'activated'`)
      return page.evaluate(`caches.has('page-older').then((has) => !has)`)
    })
    assert.isTrue(await page.evaluate(`caches.match('page/light.js').then(Boolean)`))
    await sees(/connected to 2 nodes/)
  })

  it('goes on when the node that served the page has ended', async () => {
    await mesh.end('beta')
    await sees(/connected to 1 node\./)
    const before = await verified()
    await eventually('it verifies later epochs', async () => (await verified()) > before + 1)
  })

  it('is the same node when the page is loaded again, also then', async () => {
    const name = await looking.page.locator('light-panel b').first().innerText()
    await looking.page.reload()
    await sees(/connected to 1 node\./)
    assert.equal(await looking.page.locator('light-panel b').first().innerText(), name)
  })

  it('fetches a file by bitswap from who is left', async () => {
    await writeFile(mesh.stage.path('file'), FILE)
    const cid = (await mesh.stage.did('alpha', ['add', '--share', 'beta', '-q', mesh.stage.path('file')])).trim()
    await looking.page.getByLabel('CID of a file').fill(cid)
    const [saved] = await Promise.all([looking.page.waitForEvent('download'), press('Fetch')]).catch(async (error) => {
      throw new Error(`the panel says: ${await looking.page.locator('light-panel').innerText()}`, { cause: error })
    })
    assert.isTrue(FILE.equals(await readFile(await saved.path())))
  })

  it('finds the others again when all have moved', async () => {
    await mesh.end('alpha')
    await runBoth({ KAIROS_API_PORT: new URL(looking.page.url()).port })
    await sees(/connected to 2 nodes/)
  })

  it('forgets its key when it leaves, and is no longer listed', async () => {
    await looking.confirm(looking.page.getByRole('button', { name: 'Leave the mesh' }))
    await sees(/This browser can join as a light node/)
    assert.isNull(await looking.page.evaluate(`localStorage.getItem('kairos-light')`))
    await looking.page
      .locator('mesh-room .nodes')
      .getByText(/^browser-/)
      .waitFor({ state: 'detached' })
  })
})
