import { assert } from 'chai'
import { writeTree } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

const ODD = '50% of #1 <b>?.txt'

describe('the palace', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let stage: Stage
  let looking: Looking
  const pin = async (name: string) =>
    (await stage.did('one', ['add', '-r', '-Q', '--pin', '--name', name, stage.path(name)])).trim()
  let [handbook, recipes] = ['', '']

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    await writeTree(stage.path(), {
      'handbook/readme.md': 'Read this first.',
      [`handbook/deep/${ODD}`]: 'A zebra restores the backup.',
      'recipes/soup.md': 'Leeks.',
      'thesis/draft.md': 'Nothing yet.',
      'diary/monday.txt': 'I saw a zebra.',
    })
    recipes = await pin('recipes')
    handbook = await pin('handbook')
    await stage.did('one', ['name', 'set', 'book', handbook])
    await stage.did('one', ['folder', 'add', stage.path('diary')])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
    await looking.page.setViewportSize({ width: 1280, height: 800 })
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const sign = (name: string) => looking.page.locator('.signs').getByText(name, { exact: true })
  const arrives = (name: string) => looking.page.getByRole('heading', { level: 1, name, exact: true }).waitFor()
  const listed = (name: string) => looking.page.locator('.things').getByRole('link', { name, exact: true })
  const lit = async () => (await looking.page.locator('.signs .lit').allTextContents()).toSorted()

  /** The middle of each sign's upper edge within the picture, by name. */
  const places = () =>
    looking.page.evaluate<Record<string, { x: number; y: number }>>(`Object.fromEntries(
      [...document.querySelectorAll('.signs span')].map((sign) => {
        const [own, all] = [sign, document.querySelector('canvas')].map((one) => one.getBoundingClientRect())
        return [sign.textContent, { x: own.x + own.width / 2 - all.x, y: own.y - all.y }]
      }))`)

  /** Clicks on the canvas above a sign, where only a ray into the scene can find the thing. */
  async function pick(name: string): Promise<void> {
    await sign(name).waitFor()
    const { x, y } = (await places())[name]!
    await looking.page.locator('canvas').click({ position: { x, y: y - 10 } })
  }

  it('is not fetched in advance', async () => {
    const cached = await looking.page.evaluate<string[]>(`navigator.serviceWorker.ready
      .then(() => caches.keys()).then((names) => caches.open(names.find((name) => name.startsWith('page-'))))
      .then((cache) => cache.keys())
      .then((requests) => requests.map(({ url }) => url))`)
    assert.isNotEmpty(cached)
    assert.notMatch(cached.join(), /scene-/)
  })

  it('leads from the courtyard to a file by clicks on the things, and gives the file an address', async () => {
    const { page } = looking
    await page.getByRole('navigation', { name: 'Rooms' }).getByText('Palace').click()
    for (const name of ['handbook', 'deep', ODD]) await pick(name)
    await page.locator('content-view').getByText('A zebra restores the backup.').waitFor()
    assert.equal(new URL(page.url()).hash, `#/palace/pin/${handbook}/deep/${encodeURIComponent(ODD)}`)
    await page.reload()
    await page.locator('.signs .lit').getByText(ODD).waitFor()
    await looking.check('laptop', 'light')
  })

  it('leaves a room where it is when others come and go, and when its content changes', async () => {
    await looking.page.getByRole('navigation', { name: 'Path' }).getByText('Palace').click()
    const first = await pin('thesis')
    await sign('thesis').waitFor()
    const { recipes: gone, ...before } = await places()
    assert.isDefined(gone)
    await writeTree(stage.path(), { 'thesis/draft.md': 'One sentence.' })
    for (const cid of [recipes, first]) await stage.did('one', ['pin', 'rm', cid])
    const second = await pin('thesis')
    await looking.page.locator(`.things a[href$="${second}"]`).waitFor()
    await looking.page.locator(`.things a[href$="${first}"]`).waitFor({ state: 'detached' })
    await sign('recipes').waitFor({ state: 'detached' })
    await sign('thesis').waitFor()
    assert.deepEqual(await places(), before)
  })

  it('lights up the way to each hit, also in a pin that a name points to', async () => {
    const { page } = looking
    await page.getByRole('searchbox').fill('zebra')
    await page.keyboard.press('Enter')
    await page.locator('.signs .lit').nth(1).waitFor()
    assert.deepEqual(await lit(), ['diary', 'handbook'])
    await pick('handbook')
    await sign('readme.md').waitFor()
    assert.deepEqual(await lit(), ['deep'])
    await looking.check('phone', 'dark')
  })

  it('does everything from its list by keyboard, in a browser without 3D', async () => {
    const { page } = looking
    await page.addInitScript('HTMLCanvasElement.prototype.getContext = () => null')
    await page.evaluate(`location.hash = '#/palace'`)
    await page.reload()
    await page.getByText('This browser cannot draw in 3D.').waitFor()
    const open = async (name: string) => {
      await listed(name).waitFor()
      for (let presses = 0; presses < 60 && !(await looking.hasFocus(name)); presses++) await page.keyboard.press('Tab')
      await page.keyboard.press('Enter')
    }
    await open('diary')
    await open('monday.txt')
    await page.locator('content-view').getByText('I saw a zebra.').waitFor()
    await page.evaluate(`location.hash = '#/palace/pin/${handbook}/missing'`)
    await page.getByRole('alert').waitFor()
    await page.getByRole('navigation', { name: 'Path' }).getByRole('link').press('Enter')
    await open('Corridor of time')
    await arrives('Corridor of time')
    await page.locator('.things a[href^="#/journal/"]').first().press('Enter')
    await page.getByRole('dialog', { name: /^Entry \d+$/ }).waitFor()
  })
})
