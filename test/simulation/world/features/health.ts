/** `doctor` and `query` must not look healthier than the machines are. */
import type { Feature, Node } from '../types.ts'
import { isRunning, type World } from '../world.ts'

export function createFeature(world: World): Feature {
  const isDown = (peerId: string): boolean => !world.nodes.some((node) => node.peerId === peerId && node.process)

  async function findFalseCalm(node: Node): Promise<string | undefined> {
    const findings = (await world.get(node, 'doctor'))?.findings
    const isContent = (checks: RegExp) => findings?.every(({ check, remedy }) => !checks.test(check) || !remedy)
    const voters = (await world.get(node, 'cell'))?.voters ?? []
    if (voters.length > 0 && 2 * voters.filter(isDown).length >= voters.length && isContent(/^cell$/))
      return `${node.id} is content with a cell whose voters ${voters.filter(isDown).join(', ')} are down`
    const validators = (await world.get(node, 'validators'))?.operators.flatMap(({ members }) => members) ?? []
    const sumPower = (some): number => some.reduce((sum, { power }) => sum + power, 0)
    const down = validators.filter(({ peerId }) => isDown(peerId))
    const votes = validators.some(({ isSelf, power }) => isSelf && power > 0)
    if (votes && 3 * sumPower(down) >= sumPower(validators) && isContent(/^chain( quorum)?$/))
      return `${node.id} is content with a chain whose validators ${down.map(({ name }) => name).join(', ')} are down`
    return undefined
  }

  async function checkQuery(node: Node): Promise<void> {
    const { members = [] } = (await world.get(node, 'members?stale=true')) ?? {}
    const down = members.filter(({ peerId }) => isDown(peerId))
    if (down.length === 0) return
    const { ok, rows } = await world.ask(node, 'query status --all --timeout 40s')
    for (const { peerId, name } of ok ? down : []) {
      const row = rows.find((one) => one.peerId === peerId)
      if (row === undefined) world.report('query leaves out a member that is down', `${node.id} does not name ${name}`)
      else if (row.data) world.report('query has an answer of a member that is down', `${node.id} shows ${name}`)
    }
  }

  return {
    async checkDuringFaults() {
      const nodes = world.fullNodes().filter(isRunning)
      for (const node of nodes)
        await world.expectWithin(90, 'doctor looks healthier than the mesh', () => findFalseCalm(node))
      await Promise.all(nodes.map(checkQuery))
    },
  }
}
