// Types the commands of a page, and compares each screen with the page. `RECORD=1` rewrites a page in docs/start instead.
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

/** On a page, `…` stands for any text. */
const patternOf = (expected: string): RegExp =>
  new RegExp(
    `^${essence(expected)
      .split(/\s*…\s*/)
      .map(RegExp.escape)
      .join('[^]*')}$`,
  )

describe('a page for newcomers, on a terminal,', () => {
  for (const [file, machines] of [
    ['README.md', ['desk', 'lab']],
    ['docs/start/first-hour.md', ['desk', 'laptop', 'pi', 'nas']],
    ['docs/start/owners.md', ['alpha', 'beta', 'gamma']],
  ] as const)
    it(`goes as ${file} shows it (short)`, () =>
      withInternet(async (internet) => {
        const path = join(ROOT, file)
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
            seen.code === code &&
            (IS_RECORDING || patternOf(expected).test(essence(printed(seen.screen, terminal.home))))
          if (SETTLES.test(typed) && !isRight())
            await eventually(typed, async () => ((seen = await terminal.type(line)), isRight())).catch(() => undefined)
          expect(seen.code, `${name}$ ${typed}\n${seen.screen}`).to.equal(code)
          const shown = printed(seen.screen, terminal.home)
          if (!IS_RECORDING) expect(essence(shown), `${name}$ ${typed}\n${shown}`).to.match(patternOf(expected))
          screens.push(`${name}$ ${typed.replace(ID, last.id)}\n${shown}${shown === '' ? '' : '\n'}`)
          last.ticket = TICKET.exec(seen.screen)?.[0] ?? last.ticket
          last.id = ID.exec(seen.screen)?.[0] ?? last.id
        }
        expect(screens.filter((screen) => screen.includes('Joined the mesh'))).to.have.length(machines.length - 1)
        if (IS_RECORDING && file !== 'README.md')
          await writeFile(
            path,
            page.replaceAll(STEP, () => screens.shift()!),
          )
      }))
})
