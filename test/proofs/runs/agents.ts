// The log of the agents' simulation, as far as it concerns the agent `second`, which only handles letters.
import { agentRecords, heads } from '../../../node/extras/compute/agents/records.ts'
import { AgentSimulation } from '../../simulation/agents.ts'

const AGENT = 'second'
const MEMBERS = ['a', 'b', 'c']

export default async function run(dice, note) {
  const simulation = new AgentSimulation(dice.whole(0, 2 ** 31))
  const generations = [agentRecords.get(simulation.tree, AGENT).generation]
  const [, first] = heads.get(simulation.tree, AGENT)
  simulation.observe = ({ type, items, moves }, verdicts, tree, by) => {
    const { generation, owner } = agentRecords.get(tree, AGENT)
    const events = []
    if (type === 'agent-move' && moves[0][0] === AGENT) {
      generations.push(generation)
      events.push(['move', [MEMBERS.indexOf(owner)]])
    }
    let follows = 0
    for (const [at, item] of (type === 'agent-steps-large' ? items : []).entries()) {
      const isDone = verdicts[at] === 'd'
      if (isDone) events.push(...item.sends.map(() => ['send', []]))
      if (item.agent !== AGENT) continue
      const args = [MEMBERS.indexOf(by), generations.indexOf(item.generation), item.step, item.mail - first]
      events.push(isDone ? ['commit', args] : ['refuse', [...args, follows]])
      follows ||= Number(!isDone)
    }
    const [steps, next] = heads.get(tree, AGENT)
    const view = steps + 256 * (next - first) + 65_536 * MEMBERS.indexOf(owner)
    for (const event of events) note(...event, event === events.at(-1) ? view : undefined)
    const done =
      type === 'agent-steps-large' && items.findLast((item, at) => item.agent === AGENT && verdicts[at] === 'd')
    if (done && dice.chance(0.3)) proposeOutdated(done, steps, next, by)
  }
  // The real owners' late steps are outdated in several ways at once, so that one guard hides the lack of another.
  // These steps have only an older state, or only a letter that has been handled.
  function proposeOutdated(done, steps, next, by) {
    const outdated = done.mail + 1 < next && dice.chance(0.8) ? { mail: done.mail + 1 } : { step: steps }
    simulation.append({ type: 'agent-steps-large', items: [{ ...done, ...outdated }] }, by)
  }
  await simulation.run(300)
}
