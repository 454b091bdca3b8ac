import { fileURLToPath } from 'node:url'
import axe from 'axe-core'
import { assert } from 'chai'
import type { Hook } from 'mocha'
import type { BrowserContext, Locator, Page } from 'playwright-core'
import { findChromium, startChromium } from '../browser/chromium.ts'
import type { Stage } from '../helpers/processes.ts'

/** The program of the installed package, if there is one. A node of that program serves the page that was built into it. */
export const INSTALLED = process.env['TEST_BIN']

/** Runs a node whose page is looked at. */
export function serve(stage: Stage, node: string, env: NodeJS.ProcessEnv = {}): Promise<{ stop(): Promise<unknown> }> {
  return INSTALLED === undefined ? stage.run(node, env) : stage.runApart(node, [], { env, bin: INSTALLED })
}

/** Not committed; a person looks at them. */
const PICTURES = fileURLToPath(new URL('../../.kairos/page/', import.meta.url))
const SIZES = { phone: [390, 844], laptop: [1280, 800], wide: [2560, 1440] } as const

/** A busy machine must not fail a test. */
const TIMEOUT_MS = 90_000

/** The browser also tells of each refusal, which the room shows, that Linux is new to Bluetooth, and that it draws 3D without a GPU. */
const NO_FAULTS =
  /^(error: Failed to load resource: |warning: .*(GPU stall|fallback to software WebGL)|info: Web Bluetooth is experimental)/

/** The sites and functions on the gateway are not our page, and the browser rightly refuses what some of them try. */
const FOREIGN = /\.(ipfs|ipns|fn)\.localhost:|\/ipfs\//

/** The errors in the console of any page since the last test. */
const errors: string[] = []

afterEach(function () {
  const found = errors.splice(0).filter((line) => !line.includes('WebSocket connection'))
  // A hook that throws would skip the remaining tests.
  if (found.length > 0) (this.test as Hook).error(new Error(`errors in the console:\n${found.join('\n')}`))
})

/** A browser with one page open, and all that went wrong in it. */
export class Looking {
  readonly page: Page
  readonly said: string[] = []
  readonly #browser: BrowserContext

  private constructor(browser: BrowserContext, page: Page) {
    this.#browser = browser
    this.page = page
    page.setDefaultTimeout(TIMEOUT_MS)
    const hear = (line: string) => {
      this.said.push(line)
      if (/^(error|thrown):/.test(line) && !NO_FAULTS.test(line) && !FOREIGN.test(page.url())) errors.push(line)
    }
    page.on('console', (message) => hear(`${message.type()}: ${message.text()} ${message.location().url}`))
    page.on('pageerror', (error) => hear(`thrown: ${error.message}`))
  }

  static async at(url: string, locale?: string): Promise<Looking> {
    return Looking.in(await startChromium(findChromium()!, locale), url)
  }

  static async in(browser: BrowserContext, url: string): Promise<Looking> {
    const looking = new Looking(browser, await browser.newPage())
    await looking.page.goto(url)
    return looking
  }

  close(): Promise<void> {
    return this.#browser.close()
  }

  /** Presses a button, and agrees to the question that follows. */
  async confirm(button: Locator): Promise<void> {
    await button.click()
    await this.page.locator('confirm-dialog button.danger').click()
  }

  /** Checks the page in each size, light and dark, and takes a picture of each. */
  async inspect(name: string, sizes = Object.keys(SIZES) as (keyof typeof SIZES)[]): Promise<void> {
    for (const size of sizes)
      for (const scheme of ['light', 'dark'] as const)
        await this.check(size, scheme).finally(() =>
          this.page.screenshot({ path: `${PICTURES}${name}-${size}-${scheme}.png` }),
        )
  }

  /** Finds nothing that a person could not use, in one size and one colour scheme. */
  async check(size: keyof typeof SIZES, colorScheme: 'light' | 'dark'): Promise<void> {
    const [width, height] = SIZES[size]
    await this.page.setViewportSize({ width, height })
    await this.page.emulateMedia({ colorScheme })
    // A room has no heading until its first answer has come.
    await this.page.locator('h1').first().waitFor({ state: 'attached' })
    const where = `${this.page.url()} (${size}, ${colorScheme})`
    assert.deepEqual(await this.#faults(), [], where)
    const over = await this.page.evaluate<number>('document.documentElement.scrollWidth - innerWidth')
    assert.isAtMost(over, 0, `${where} is wider than the window`)
    const faults = this.said.filter((line) => !NO_FAULTS.test(line))
    assert.deepEqual(faults, [])
  }

  /** The policy of the page lets no script in: this one comes by the debugger. */
  async #faults(): Promise<string[]> {
    if (!(await this.page.evaluate<boolean>(`'axe' in window`))) await this.page.evaluate(axe.source)
    const violations = await this.page.evaluate<Violation[]>('axe.run().then(({ violations }) => violations)')
    return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 200)}`))
  }

  /** @param name - of a button */
  hasFocus(name: string): Promise<boolean> {
    return this.page.evaluate<boolean>(`document.activeElement.textContent.trim() === ${JSON.stringify(name)}`)
  }
}

interface Violation {
  id: string
  nodes: { html: string }[]
}
