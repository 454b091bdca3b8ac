/** Two devices edit one file in turn while the voters of their home cell are off. */
import type { Node } from '../types.ts'
import type { World } from '../world.ts'
import type { Folder } from './model.ts'

/** A device may first have to notice that the home cell has gone, and to find the other one. */
const FIRST_ARRIVAL_S = 30
const ARRIVAL_S = 5
const RETURN_S = 120

export async function editInTurn(world: World, folder: Folder, pair: Node[], path: string, turns: number) {
  const readStatus = async (node: Node) => (await folder.type(node, 'status', '--wait')).json
  const before = [await readStatus(pair[0]), await readStatus(pair[1])]
  const takesPart = ({ state, direct, only, version }) =>
    state === 'in sync' && direct && !direct.obstacle && !only && version === before[0].version
  // The promises are checked only if no other step disturbs this one.
  const isUndisturbed = () => world.stepsBegun === 1 && before.every(takesPart) && !folder.filesOn(pair[0]).has('plans')
  const copies = () => [...folder.filesOn(pair[0]).keys()].filter((one) => one.includes('.conflict-')).length
  const [voters, copiesBefore] = [
    world.fullNodes(folder.home).filter(({ kind, isOff }) => kind === 'voter' && !isOff),
    copies(),
  ]
  await Promise.all(voters.map((node) => world.stop(Object.assign(node, { isOff: true }))))
  let last: string | undefined
  for (let turn = 0; turn < turns; turn++) {
    const [from, to] = turn % 2 === 0 ? pair : pair.toReversed()
    if (from.isOff || from.isPaused || folder.unmounted.has(from) || !folder.devices.includes(from)) break
    folder.write(from, path)
    last = folder.filesOn(from).get(path)
    const hasArrived = () => folder.devices.includes(to) && folder.filesOn(to).get(path) === last
    if (!(await world.within(turn === 0 ? FIRST_ARRIVAL_S : ARRIVAL_S, hasArrived)) && isUndisturbed())
      world.report('a device does not hand a file over', `${to.id} lacks turn ${turn + 1} of ${path}`)
  }
  await Promise.all(voters.map((node) => world.start(Object.assign(node, { isOff: false }))))
  if (!isUndisturbed()) return
  const isBack = async () =>
    (await readStatus(pair[0])).state === 'in sync' && (await readStatus(pair[1])).state === 'in sync'
  const isQuiet = (await world.within(RETURN_S, isBack)) && copies() === copiesBefore
  if (isUndisturbed() && !(isQuiet && pair.every((node) => folder.filesOn(node).get(path) === last)))
    world.report('edits in turn do not return quietly', `${pair[0].id} has ${[...folder.filesOn(pair[0])].join(' ')}`)
}
