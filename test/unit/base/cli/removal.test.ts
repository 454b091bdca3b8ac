import { PassThrough } from 'node:stream'
import { expect } from 'chai'
import { memoryIo } from '../../../helpers/memory-io.ts'
import { createWholeProgram } from '../../../helpers/whole-program.ts'

for (const group of ['agent', 'collective'])
  describe(`kairos ${group} rm`, () => {
    /** The directory has no node, so a command that goes on fails with another code than one that is declined. */
    async function isDeclined(isTTY: boolean, ...words: string[]): Promise<boolean> {
      const io = memoryIo()
      const stdin = Object.assign(new PassThrough().end('n\n'), { isTTY })
      const stderr = Object.assign(io.stderr, { isTTY })
      const program = await createWholeProgram({ ...io, stdin, stderr, flags: { path: import.meta.dirname } })
      const error = await program.parseAsync([group, ...words], { from: 'user' }).catch((failure) => failure)
      expect(error.code).to.be.oneOf(['E_INTERRUPTED', 'E_NODE_NOT_RUNNING'])
      return error.code === 'E_INTERRUPTED'
    }

    it('asks on a terminal', async () => {
      expect(await isDeclined(true, 'rm', 'a')).to.equal(true)
    })

    it('does not ask with --yes, or in a script', async () => {
      expect(await isDeclined(true, 'rm', 'a', '--yes')).to.equal(false)
      expect(await isDeclined(false, 'rm', 'a')).to.equal(false)
    })
  })
