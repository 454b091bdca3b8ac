import { expect } from 'chai'
import { kairosHere } from '../../../helpers/here.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'
import { runVerb } from '../../../helpers/run-verb.ts'

describe('kairos doctor', () => {
  it('gives only the verdict on a terminal, and lists the advice and the passed checks with --all or in a pipe', async () => {
    const { path, remove } = await temporaryDirectory()
    try {
      await kairosHere(['init', '--profile', 'test', '--path', path])
      const printed = async (terminal: boolean, ...args: string[]) =>
        (await runVerb({ url: '' }, ['doctor', ...args], { terminal, flags: { path, api: undefined } })).stdout
      const count = (text: string, verdict: RegExp) => text.split('\n').filter((line) => verdict.test(line)).length
      const [piped, short, all] = [await printed(false), await printed(true), await printed(true, '--all')]
      const passed = count(piped, /^ok /)
      expect(passed).to.be.above(1)
      expect([count(short, /^ok /), count(all, /^ok /)]).to.deep.equal([0, passed])
      expect(count(short, /^(WARN|BAD) /)).to.equal(count(piped, /^(WARN|BAD) /))
      expect([count(short, /^note /), count(all, /^note /), count(piped, /^note /)]).to.deep.equal([0, 1, 1])
      expect(short).to.match(/^No problems found in the files. The node is not running/)
    } finally {
      await remove()
    }
  })
})
