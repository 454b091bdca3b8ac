import type { NodeContext } from '../../../base/host/node-context.ts'
import { Task } from '../../../base/host/task.ts'
import { admitArrivals, listArrivals } from './admission.ts'
import { listDueVotes } from './cell-votes.ts'

const LOOK_MS = 1000

/** Makes the votes and motions that this node's cell has decided. @returns a function that stops this */
export function startDuties(node: NodeContext): () => Promise<void> {
  const { chain, cellState } = node
  if (cellState === undefined) return async () => undefined
  const isNeeded = (): boolean => listDueVotes(node).length + listArrivals(node).length > 0
  async function run(): Promise<void> {
    await Promise.all(listDueVotes(node).map(({ id, yes }) => chain.vote(id, yes)))
    await admitArrivals(node)
  }
  const task = new Task({ name: 'vote for the cell', everyMs: LOOK_MS, isNeeded, run }, node.scheduler)
  const resume = (): void => void (isNeeded() && task.resume(0))
  task.start()
  const ends = [chain.onFinal(resume), cellState.subscribe(resume, resume)]
  return () => {
    for (const end of ends) end()
    return task.stop()
  }
}
