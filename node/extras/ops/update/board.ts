import { z } from 'zod'
import { generationOf, requestOf, sleeps } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { certifiedName, currentMembers } from '../../../mesh/cell/index.ts'
import { records, REVISION, updateSet } from './commands.ts'
import { readJson, writeJson } from './json-file.ts'
import { updatePath } from './places.ts'
import { viewOf, type Changes, type Member, type View } from './view.ts'

/** Where the state of an update is kept: in the agreed state of a cell, or in a file for a node outside its consensus. */
export interface Board {
  /** The state as this node knows it, which may be stale. */
  view(): View
  /** A linearizable read. */
  read(): Promise<View>
  /** Plans a change and has it agreed. The plan is made again if somebody else has changed the state meanwhile. */
  change(plan: (view: View) => Changes): Promise<void>
}

export async function openBoard(node: NodeContext): Promise<Board> {
  return node.cellState === undefined ? fileBoard(node) : cellBoard(node)
}

function cellBoard({ cellState, membership }: NodeContext): Board {
  const cell = cellState!
  const members = (): Member[] =>
    currentMembers(cell.tree).map(({ peerId }) => {
      const known = peerId === membership.self.peerId ? membership.self : membership.member(peerId)
      const name = certifiedName(cell.tree, peerId) || known?.name || peerId
      return { peerId, name, ...(sleeps(cell.tree, peerId) && { sleeps: true }) }
    })
  const view = (): View =>
    viewOf(Object.fromEntries(records.entries(cell.tree)), members(), generationOf(cell.tree)?.number)
  const read = (): Promise<View> => cell.read().then(view)
  return {
    view,
    read,
    async change(plan) {
      for (;;) {
        const seen = await read()
        const changes = Object.entries(encoded(plan(seen))).map(([key, value]) => ({ key, value }))
        try {
          if (changes.length > 0) await cell.submit(requestOf(updateSet, { revision: seen.revision, changes }))
          return
        } catch (error) {
          if (codeOf(error) !== 'E_UPDATE_CHANGED') throw error
        }
      }
    },
  }
}

async function fileBoard({ paths, membership: { self } }: NodeContext): Promise<Board> {
  const [file, turns] = [updatePath(paths.root, 'rollout.json'), new Semaphore(1)]
  let stored = (await readJson(file, z.record(z.string(), z.string().nullable()))) ?? {}
  const view = (): View => viewOf(stored, [{ peerId: self.peerId, name: self.name }])
  return {
    view,
    read: async () => view(),
    change: (plan) =>
      turns.run(async () => {
        const seen = view()
        const changed = { ...stored, ...encoded(plan(seen)), [REVISION]: String(seen.revision + 1) }
        await writeJson(file, changed)
        stored = changed
      }),
  }
}

function encoded(changes: Changes): Record<string, string | null> {
  return Object.fromEntries(Object.entries(changes).map(([key, value]) => [key, value && JSON.stringify(value)]))
}
