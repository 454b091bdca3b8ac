import { expect } from 'chai'
import { pinGlyphs } from '../../../bootstrap/local-mesh/glyphs.ts'
import type { PlacedNode } from '../../../bootstrap/local-mesh/prepare.ts'
import { fakeOperations } from '../../helpers/api/fake-operations.ts'
import { inFull } from '../../helpers/in-full.ts'
import { fakeNode } from '../../helpers/node-directory.ts'
import { ownWork } from '../../../node/base/http/caller.ts'

describe('glyphs of the local mesh', () => {
  const { signal } = new AbortController()
  const pinnedWhere = async (pins: object[]): Promise<string[]> => {
    const calls: string[] = []
    const { pins: operations } = fakeOperations()
    const list = async () => ({ pins, next: null }) as unknown as ReturnType<typeof operations.list>
    const add: typeof operations.add = (path, options, signal) => {
      calls.push(options.name ?? '')
      return operations.add(path, options, ownWork(signal))
    }
    const node = await fakeNode({ pins: { ...operations, list, add } })
    try {
      await pinGlyphs({ path: node.path } as PlacedNode, signal)
    } finally {
      await node.stop()
    }
    return calls
  }

  inFull.it('are pinned where there is none, and not where there are some, which may have been changed', async () => {
    const [pin] = (await fakeOperations().pins.list({}, { limit: 1 }, ownWork(signal))).pins
    expect(await pinnedWhere([pin!])).to.deep.equal([])
    expect(await pinnedWhere([]))
      .to.have.length(12)
      .and.include('Resonance')
  })
})
