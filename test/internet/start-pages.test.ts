// Types the commands of a page in docs/start, and compares each screen with the page. `RECORD=1` rewrites the page instead.
import { expect } from 'chai'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BIN, ROOT } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'
import { withInternet } from './harness/index.ts'
import { Terminal } from './harness/terminal.ts'

const IS_RECORDING = process.env['RECORD'] === '1'
/** A prompt with its command, and the lines up to the next prompt or the end of the block. */
const STEP = /^(\w+)\$ (.*)\n((?:(?!\w+\$ |```).*\n)*)/gm
const TICKET = /kairos1[a-z2-7]+/
/** The id of a ticket, and the short or whole id of a motion. */
const ID = /\b(?:[\da-f]{10}|[\da-f]{12}|[\da-f]{64})\b/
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
    .replaceAll(new RegExp(ID, 'g'), 'ID')
    .replaceAll(/\d[\d.]*/g, '0')
    .replaceAll(/ +/g, ' ')
    .trim()

describe('a page in docs/start, on a terminal,', () => {
  for (const [file, machines] of [
    ['first-hour.md', ['desk', 'laptop', 'pi', 'nas']],
    ['owners.md', ['alpha', 'beta', 'gamma']],
  ] as const)
    it(`goes as ${file} shows it (short)`, () =>
      withInternet(async (internet) => {
        const path = join(ROOT, 'docs/start', file)
        const page = await readFile(path, 'utf8')
        const router = await internet.router()
        const terminals = new Map<string, Terminal>()
        for (const name of machines)
          terminals.set(name, await Terminal.open(await router.host(name), process.env['TEST_BIN'] ?? BIN))
        const last = { ticket: '', id: '' }
        const screens: string[] = []
        for (const [, name, typed, expected] of page.matchAll(STEP)) {
          const terminal = terminals.get(name)!
          const line = typed.replace('kairos1…', last.ticket).replace(ID, last.id)
          const code = expected.startsWith('error ') ? 2 : 0
          let seen = await terminal.type(line)
          const isRight = () =>
            seen.code === code && (IS_RECORDING || essence(printed(seen.screen, terminal.home)) === essence(expected))
          if (SETTLES.test(typed) && !isRight())
            await eventually(typed, async () => ((seen = await terminal.type(line)), isRight())).catch(() => undefined)
          expect(seen.code, `${name}$ ${typed}\n${seen.screen}`).to.equal(code)
          const shown = printed(seen.screen, terminal.home)
          if (!IS_RECORDING) expect(essence(shown), `${name}$ ${typed}`).to.equal(essence(expected))
          screens.push(`${name}$ ${typed.replace(ID, last.id)}\n${shown}${shown === '' ? '' : '\n'}`)
          last.ticket = TICKET.exec(seen.screen)?.[0] ?? last.ticket
          last.id = ID.exec(seen.screen)?.[0] ?? last.id
        }
        expect(screens.filter((screen) => screen.includes('Joined the mesh'))).to.have.length(machines.length - 1)
        if (IS_RECORDING)
          await writeFile(
            path,
            page.replaceAll(STEP, () => screens.shift()!),
          )
      }))
})
