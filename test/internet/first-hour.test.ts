// Types the commands of docs/start/first-hour.md, and compares each screen with the page. `RECORD=1` rewrites the page instead.
import { expect } from 'chai'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BIN, ROOT } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'
import { withInternet } from './harness/index.ts'
import { Terminal } from './harness/terminal.ts'

const PAGE = join(ROOT, 'docs/start/first-hour.md')
const IS_RECORDING = process.env['RECORD'] === '1'
/** A prompt with its command, and the lines up to the next prompt or the end of the block. */
const STEP = /^(\w+)\$ (.*)\n((?:(?!\w+\$ |```).*\n)*)/gm
const TICKET = /kairos1[a-z2-7]+/
const TICKET_ID = /\b[\da-f]{10}\b/
/** These show a state that a young mesh needs a moment to reach. */
const SETTLES = /^kairos (status|doctor)$/

/** What the page shows of a screen. Whether a wait is named depends on the speed of the machine. */
const printed = (screen: string, home: string): string =>
  screen
    .replace(TICKET, 'kairos1…')
    .replaceAll(home, '/home/ann')
    .replaceAll(/^Waiting for .*…\n?/gm, '')
    .trimEnd()

/** Leaves out what differs from run to run: ids, times, measured values, and the widths of columns. */
const essence = (text: string): string =>
  text
    .replaceAll(new RegExp(TICKET_ID, 'g'), 'ID')
    .replaceAll(/\d[\d.]*/g, '0')
    .replaceAll(/ +/g, ' ')
    .trim()

describe('the first hour, on a terminal', () => {
  it('goes as docs/start/first-hour.md shows it, with one machine of each role (short)', () =>
    withInternet(async (internet) => {
      const page = await readFile(PAGE, 'utf8')
      const router = await internet.router()
      const terminals = new Map<string, Terminal>()
      for (const name of ['desk', 'laptop', 'pi', 'nas'])
        terminals.set(name, await Terminal.open(await router.host(name), process.env['TEST_BIN'] ?? BIN))
      const last = { ticket: '', id: '' }
      const screens: string[] = []
      for (const [, name, typed, expected] of page.matchAll(STEP)) {
        const terminal = terminals.get(name)!
        const line = typed.replace('kairos1…', last.ticket).replace(TICKET_ID, last.id)
        const code = expected.startsWith('error ') ? 2 : 0
        let seen = await terminal.type(line)
        const isRight = () =>
          seen.code === code && (IS_RECORDING || essence(printed(seen.screen, terminal.home)) === essence(expected))
        if (SETTLES.test(typed) && !isRight())
          await eventually(typed, async () => ((seen = await terminal.type(line)), isRight())).catch(() => undefined)
        expect(seen.code, `${name}$ ${typed}\n${seen.screen}`).to.equal(code)
        const shown = printed(seen.screen, terminal.home)
        if (!IS_RECORDING) expect(essence(shown), `${name}$ ${typed}`).to.equal(essence(expected))
        screens.push(`${name}$ ${typed.replace(TICKET_ID, last.id)}\n${shown}${shown === '' ? '' : '\n'}`)
        last.ticket = TICKET.exec(seen.screen)?.[0] ?? last.ticket
        last.id = TICKET_ID.exec(seen.screen)?.[0] ?? last.id
      }
      expect(screens.filter((screen) => screen.includes('Joined the mesh'))).to.have.length(3)
      if (IS_RECORDING)
        await writeFile(
          PAGE,
          page.replaceAll(STEP, () => screens.shift()!),
        )
    }))
})
