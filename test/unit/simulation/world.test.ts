import { expect } from 'chai'
import { KNOWN_FAILURES } from '../../simulation/world/known-failures.ts'
import { Ledger } from '../../simulation/world/ledger.ts'
import { shrink } from '../../simulation/world/shrink.ts'
import { formatStory, parseStory } from '../../simulation/world/story.ts'
import { listStories } from '../../world/story-files.ts'

describe('a story of the simulated world', () => {
  it('is read as it was written, also with the line ends and the mark of Windows', () => {
    const story = { seed: 7, program: 'aged', steps: [{ sentence: 'a, and b', overlapMs: 30 }, { sentence: 'c' }] }
    expect(parseStory(formatStory(story))).to.deep.equal(story)
    expect(parseStory(`\uFEFF# why\n${formatStory(story)}`.replaceAll('\n', '\r\n'))).to.deep.equal(story)
  })

  it('shrinks to the steps and the overlap that its failure needs', async () => {
    const steps = [...'abcdefghijklmnopqrst'].map((sentence) => ({ sentence, overlapMs: 5 }))
    const replay = async (story) => (/^f, and within.*^q/ms.test(formatStory(story)) ? { story } : undefined)
    const { story } = await shrink({ story: { seed: 1, steps } }, replay)
    expect(formatStory(story)).to.equal('seed 1\na\nf, and within 5 ms\nq\n')
  })

  it('exists for each known failure', () => {
    expect(listStories('known')).to.have.members(Object.keys(KNOWN_FAILURES))
  })
})

describe('the ledger of the simulated world', () => {
  it('forgives a write only after a recovery that no holder has survived', () => {
    const [ledger, cell, holder] = [new Ledger(), {}, { state: 'lost' }]
    const receipt = ledger.record(cell)
    receipt.holders.add(holder)
    expect(ledger.owes(receipt)).to.equal(true)
    cell.isRecovered = true
    expect(ledger.owes(receipt)).to.equal(false)
    holder.state = 'member'
    expect(ledger.owes(receipt)).to.equal(true)
  })

  it('owes after a restore what the backup had, and nothing later', () => {
    const [ledger, cell] = [new Ledger(), {}]
    const node = { cell, state: 'member' }
    const [before, receipts, after] = [ledger.record(cell), ledger.visibleAt(node), ledger.record(cell)]
    cell.isRecovered = true
    ledger.restore({ receipts }, node)
    expect([ledger.owes(before), ledger.owes(after)]).to.deep.equal([true, false])
  })
})
