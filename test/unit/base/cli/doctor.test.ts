import { expect } from 'chai'
import { kairosHere } from '../../../helpers/here.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'
import { runVerb } from '../../../helpers/run-verb.ts'

describe('kairos doctor', () => {
  it('gives only the verdict, also in a pipe, and lists the advice and the passed checks with --all', async () => {
    const { path, remove } = await temporaryDirectory()
    try {
      await kairosHere(['init', '--profile', 'test', '--path', path])
      const printed = async (terminal: boolean, ...args: string[]) =>
        (await runVerb({ url: '' }, ['doctor', ...args], { terminal, flags: { path, api: undefined } })).stdout
      const count = (text: string, verdict: RegExp) => text.split('\n').filter((line) => verdict.test(line)).length
      const [piped, short, all] = [await printed(false), await printed(true), await printed(true, '--all')]
      const passed = count(all, /^ok /)
      expect(passed).to.be.above(1)
      expect(piped.split(/\s+/)).to.deep.equal(short.split(/\s+/))
      expect(count(short, /^ok /)).to.equal(0)
      expect(count(short, /^(WARN|BAD) /)).to.equal(count(all, /^(WARN|BAD) /))
      expect([count(short, /^note /), count(all, /^note /)]).to.deep.equal([0, 1])
      expect(short).to.match(/^No problems found in the files. The node is not running/)
    } finally {
      await remove()
    }
  })
})
