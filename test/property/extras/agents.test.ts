import { expect } from 'chai'
import { Schedule } from '../../../node/extras/compute/agents/settings.ts'
import { newSeeds, rounds } from '../../helpers/seeds.ts'
import { AgentSimulation } from '../../simulation/agents.ts'
import { inFull } from '../../helpers/in-full.ts'

describe('agents in a simulated cell', () => {
  inFull.it('handle every acknowledged message once, fence former owners, and fire no cron slot twice', async () => {
    let [fenced, acknowledged] = [0, 0]
    for (const seed of newSeeds(rounds(8))) {
      const simulation = new AgentSimulation(seed)
      await simulation.run(400)
      const { notes, slots } = simulation.stateOf('first')
      const where = `seed ${seed}`
      expect(simulation.violations, where).to.deep.equal([])
      expect(new Set(notes).size, where).to.equal(notes.length)
      for (const [note, position] of simulation.acknowledged) {
        expect(notes, where).to.include(note)
        if (position !== null) expect(notes[position], where).to.equal(note)
      }
      expect(simulation.stateOf('second').notes, where).to.deep.equal(notes)
      expect([...simulation.effects], where).to.deep.equal(notes.filter((note) => note % 4 === 0))
      expect(slots, where).to.deep.equal([...new Set(slots)].sort((a, b) => a - b))
      fenced += simulation.fenced
      acknowledged += simulation.acknowledged.size
    }
    expect(fenced, 'former owners have tried').to.be.above(0)
    expect(acknowledged).to.be.above(100)
  })
})

describe('the cron schedule of an agent', () => {
  const at = (time: string) => Date.parse(`2026-${time}Z`)

  it('fires missed slots once, with their count', () => {
    const hourly = new Schedule('0 * * * *')
    expect(hourly.due(at('01-01T00:00'), at('01-01T00:59'))).to.equal(undefined)
    expect(hourly.due(at('01-01T00:00'), at('01-01T03:10'))).to.deep.equal({ slot: at('01-01T03:00'), missed: 2 })
    expect(hourly.due(at('01-01T00:00'), at('06-01T03:10'))).to.deep.equal({ slot: at('06-01T03:00'), missed: 1000 })
  })

  it('fires once on the days on which the clocks change', () => {
    const nightly = new Schedule('30 2 * * *', 'Europe/Berlin')
    expect(nightly.due(at('03-28T12:00'), at('03-29T12:00')).missed).to.equal(0)
    expect(nightly.due(at('10-24T12:00'), at('10-25T12:00')).missed).to.equal(0)
  })

  it('refuses unknown zones and single dates', () => {
    expect(() => new Schedule('* * * * *', 'Mars/Olympus')).to.throw('invalid')
    expect(() => new Schedule('2030-01-01T00:00:00')).to.throw('invalid')
  })
})
