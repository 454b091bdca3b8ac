import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { createIngest, type SignalConfig } from '../../../../node/sensing/inputs/ingest/index.ts'
import { pipeHeader } from '../../../../node/sensing/inputs/pipe-header.ts'
import { bytesOf } from './feeds.ts'

const CONFIG: SignalConfig = { source: 'stdin', period_s: 1, phase_column: 'angle', time_column: 'time' }
const NOW_S = 1_800_000_000

describe('a node that restarts inside the pipe from its sensor', () => {
  let root: string
  beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'kairos-header-'))))
  afterEach(() => rmSync(root, { recursive: true, force: true }))

  const rows = (row: (time: number) => string) => Array.from({ length: 20 }, (_, k) => `${row(NOW_S + k)}\n`).join('')
  /** @returns the phases that were read, or the code of the failure */
  async function read(text: string): Promise<string> {
    const { note, recall } = pipeHeader(root, expect.fail as () => void)
    const writes: unknown[] = []
    const header = { recall, note: (line: string) => void writes.push(note(line)) }
    const phases: string[] = []
    try {
      for await (const batch of createIngest(CONFIG, {
        signal: new AbortController().signal,
        stdin: bytesOf(text),
        header,
      }))
        phases.push(...batch.map(({ re, im }) => Math.atan2(im, re).toFixed(1)))
    } catch (error) {
      return error.code
    } finally {
      await Promise.all(writes)
    }
    return `${phases.length} of ${[...new Set(phases)]}`
  }

  it('reads on with the header that it saw before, also from the middle of a line', async () => {
    const wide = rows((time) => `0.7;0.5;${time}`)
    expect(await read(`other;angle;time\n${wide}`)).to.equal('20 of 0.5')
    expect(await read(wide.slice(9))).to.equal('19 of 0.5')
  })

  it('does not use the header of another pipe', async () => {
    writeFileSync(join(root, 'stdin-header'), '0:0\ntime,angle')
    expect(await read(rows((time) => `${time},0.5`))).to.equal('E_INPUT_COLUMN')
  })
})
