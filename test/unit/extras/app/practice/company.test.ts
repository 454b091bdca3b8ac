import { expect } from 'chai'
import type { Call } from '../../../../../node/base/http/serve.ts'
import { hidePractice, showPractice, type Person } from '../../../../../node/extras/app/practice/company/routes.ts'
import { create } from '../../../../../node/extras/app/practice/company/service.ts'

const BEN: Person = { id: 'a'.repeat(16), name: 'Ben', glyph: 'Box', coherence: 0.5, breaths: 20 }

describe('people who practise in the open', () => {
  const { handlers = [], answers } = create({ clock: { system: () => Date.now() } })
  const now = Date.now
  afterEach(() => {
    Date.now = now
  })

  const call = (route: { path: string }, params: object) =>
    handlers.find((handler) => handler.route.path === route.path)!.answer({ params } as unknown as Call)

  async function seen(): Promise<unknown[]> {
    const people = []
    for await (const person of answers!['practice']!({})) people.push(person)
    return people
  }

  it('are seen by the mesh until they want it no more, or are gone for 15 seconds', async () => {
    await call(showPractice, BEN)
    expect(await seen()).to.deep.equal([BEN])
    await call(hidePractice, { id: BEN.id })
    expect(await seen()).to.deep.equal([])
    await call(showPractice, BEN)
    Date.now = () => now() + 15_001
    expect(await seen()).to.deep.equal([])
  })

  it('are at most 64 at one node: then the first one goes', async () => {
    for (let k = 0; k < 65; k++) await call(showPractice, { ...BEN, id: `${k}`.padStart(16, '0') })
    const people = await seen()
    expect([people.length, (people[0] as Person).id]).to.deep.equal([64, '1'.padStart(16, '0')])
  })
})
