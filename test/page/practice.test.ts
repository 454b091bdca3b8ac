import { assert } from 'chai'
import { writeFile } from 'node:fs/promises'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'
import { EmulatedStrap } from './strap.ts'

/** Where text is taken for markup, this would be seen. */
const MARKUP = '<img src=x onerror="document.title=1">'
const GLYPH = `---
name: Test
symbol: ${MARKUP.slice(0, 13)}
frequency: 110
breath: 5-5
---

1. **In** ${MARKUP}
2. out, [there](https://example.org/) or [not](javascript:alert(1))
`

const LINKS = `[...document.querySelectorAll('article a')].map(({ href }) => href)`

/** A measurement: the pulse in a byte, then the intervals between beats, in 1024ths of a second. */
const beats = (intervals: number[]) => [0x16, 66, ...new Uint8Array(Uint16Array.from(intervals).buffer)]
const LOOSE = [0x04, 0]
/** Beats that are older are not told any more. */
const MAX_LATE_MS = 5000

describe('the page: practice', function () {
  // Each looks at what the one before has left.
  this.bail(true)
  let stage: Stage
  let looking: Looking
  let strap: EmulatedStrap
  let heartMs = 0

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
    // Minutes of breathing pass in a moment.
    await looking.page.clock.install()
    await looking.page.reload()
    strap = await EmulatedStrap.near(looking.page, 'Strap')
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const press = (name: string) => looking.page.getByRole('button', { name, exact: true }).click()

  /** Told by the strap: a pulse that rises and falls with ten seconds, as the pacer does, by the clock of the page. */
  async function breathe(seconds: number): Promise<void> {
    const clockMs = () => looking.page.evaluate<number>('performance.now()')
    let now = await clockMs()
    if (now - heartMs > MAX_LATE_MS) heartMs = now
    for (const end = now + seconds * 1000; now < end;) {
      await looking.page.clock.runFor(3000)
      now = await clockMs()
      const intervals: number[] = []
      while (heartMs < now) {
        const interval = 900 + 80 * Math.sin((heartMs / 10_000) * 2 * Math.PI)
        heartMs += interval
        intervals.push((interval * 1024) / 1000)
      }
      await strap.say(...beats(intervals))
    }
  }

  it('shows the glyphs of the mesh, whose text stays text', async () => {
    await looking.page.getByRole('link', { name: 'Practice', exact: true }).click()
    await sees('There are no glyphs here yet.')
    await looking.inspect('practice-empty')
    await press('Add the included glyphs')
    await looking.page.getByRole('button', { name: 'Two sides' }).waitFor()
    await writeFile(stage.path('test.md'), GLYPH)
    await stage.did('one', ['glyph', 'add', stage.path('test.md')])
    await looking.page.getByLabel('Search glyphs').fill('javascript')
    await looking.page.getByRole('button', { name: 'Resonance' }).waitFor({ state: 'hidden' })
    await looking.page.getByRole('button', { name: 'Test' }).click()
    await sees(`In ${MARKUP}`)
    const links = await looking.page.evaluate<string[]>(LINKS)
    assert.deepEqual(links, ['https://example.org/'])
    await looking.page.getByLabel('Search glyphs').fill('I cannot fall asleep')
    await sees(/Four seven eight\. Its author filed it under "sleep"/)
    await looking.page.getByLabel('Search glyphs').fill('')
    await looking.page.getByText('Suggested:').first().waitFor({ state: 'hidden' })
    await looking.page.getByRole('button', { name: 'Resonance' }).click()
    await sees('Breathe in for five seconds')
    await looking.inspect('practice')
  })

  it('hears by a strap whether the pulse follows the pacer', async () => {
    const { page } = looking
    await page.getByLabel('A heart-rate strap').check()
    await press('Begin')
    await sees('Waiting for the first beats of Strap.')
    await sees('Breathe in')
    await breathe(7)
    await sees('Breathe out')
    await sees(/The value is meaningful after 18 breaths/)
    await breathe(200)
    await sees(/Chance that noise alone/)
    assert.isAbove(Number(await page.locator('.coherence .value').innerText()), 0.95)
    await sees(/swings with the pacer by ±[78]\d ms/)
    await looking.inspect('practice-breathing')
  })

  it('says why the strap is silent, and hears it again by itself', async () => {
    const { page } = looking
    await strap.say(...LOOSE)
    await sees('The strap has no skin contact.')
    await strap.leave()
    await sees('The connection to the strap was lost.')
    await looking.inspect('practice-without-strap')
    await strap.comeBack()
    await breathe(4)
    await page.getByRole('alert').waitFor({ state: 'hidden' })
  })

  it('keeps a session only when told to, and removes it again', async () => {
    const { page } = looking
    await press('End')
    await sees(/Mean coherence (0\.9|1)/)
    const pins = () => stage.did('one', ['pin', 'ls', '--metadata', 'type=practice', '-q'])
    assert.equal(await pins(), '')
    await press('Keep it')
    await sees('Sessions on this node')
    assert.notEqual(await pins(), '')
    await press('Curve')
    await page.locator('.past .curve').waitFor()
    await looking.inspect('practice-past')
    await press('Remove…')
    await press('Remove permanently')
    await page.getByText('Sessions on this node').waitFor({ state: 'hidden' })
    assert.equal(await pins(), '')
  })

  it('reads a recording, or says why not', async () => {
    const file = fileOf('rr.csv', Array.from({ length: 300 }, (_, k) => 800 + (k % 7)).join('\n'))
    await looking.page.getByLabel('Look at a recording').setInputFiles(file)
    await sees(/Resonance, 4 min\. Mean coherence/)
    await looking.page.getByLabel('Look at a recording').setInputFiles(fileOf('rr.csv', 'a day\nat the sea'))
    await sees('The file holds no numbers.')
  })

  it('shows people who practise to each other, when both want it', async () => {
    const other = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
    const join = async ({ page }: Looking, name: string) => {
      await page.getByLabel('See who else in the mesh').check()
      await page.getByLabel('They call me').fill(name)
      await page.getByRole('button', { name: 'Begin' }).click()
    }
    try {
      await other.page.getByRole('link', { name: 'Practice', exact: true }).click()
      await join(other, MARKUP)
      await other.page.getByText('Nobody else is sharing a session now.').waitFor()
      await join(looking, 'Ben')
      await looking.page.clock.runFor(3000)
      await other.page.getByText('Ben').waitFor()
      await looking.page.clock.runFor(3000)
      await sees(MARKUP)
      await looking.inspect('practice-company')
      assert.include(await stage.did('one', ['query', 'practice']), 'Ben')
      await press('End')
      await other.page.getByText('Ben').waitFor({ state: 'hidden' })
      assert.notInclude(await stage.did('one', ['query', 'practice']), 'Ben')
      assert.notInclude(await stage.did('one', ['journal', 'ls', '--kind', 'call', '--json']), 'practice/')
      assert.isFalse(await looking.page.getByLabel('See who else in the mesh').isChecked())
    } finally {
      await other.close()
    }
  })

  it('counts the people who are in step', async () => {
    const { page } = looking
    await page.getByLabel('Taps, one with each breath in').check()
    await page.getByLabel('See who else in the mesh').check()
    await press('Begin')
    await page.getByRole('button', { name: 'I breathe in' }).waitFor()
    // This person does not tap, and one of three others breathes against the rest.
    const others = [1, 0.9, -1].map((re, at) => {
      const phasor = { re, im: 0, cycleS: 10 }
      return { id: `${at}`.repeat(16), name: `Person ${at}`, glyph: 'Resonance', coherence: 0.9, breaths: 20, phasor }
    })
    await page.evaluate((people) => {
      const request = { method: 'POST', headers: { 'content-type': 'application/json' } }
      const show = (one) => fetch('api/v1/practice/show', { ...request, body: JSON.stringify(one) })
      setInterval(() => people.forEach(show), 1000)
    }, others)
    await sees('2 of 3 in step')
    await looking.inspect('practice-in-step')
    await press('End')
  })

  it('counts where nothing may move', async () => {
    await looking.page.emulateMedia({ reducedMotion: 'reduce' })
    await looking.page.getByLabel('Taps, one with each breath in').check()
    await press('Begin')
    await looking.page.getByRole('progressbar', { name: 'How full your lungs are' }).waitFor()
    assert.isTrue(await looking.hasFocus('I breathe in'))
    await looking.inspect('practice-still')
  })
})

const fileOf = (name: string, text: string) => ({ name, mimeType: 'text/csv', buffer: Buffer.from(text) })
