import type { RecoveryDocument } from '../../../node/mesh/chain/recovery/routes.ts'
import type { Operators } from './operators.ts'
import { eventually } from '../processes.ts'

export async function recoveryOf(mesh: Operators, name: string): Promise<RecoveryDocument | undefined> {
  const answer = await mesh.call<RecoveryDocument>(name, 'chain/recovery')
  return answer.ok ? answer.data : undefined
}

export function untilState(mesh: Operators, name: string, state: RecoveryDocument['state']): Promise<RecoveryDocument> {
  return eventually(
    `the chain is ${state} at ${name}`,
    async () => {
      const document = await recoveryOf(mesh, name)
      return document?.state === state ? document : undefined
    },
    90_000,
  )
}

/** Waits until the first node follows this many recoveries and all nodes have epochs after the last. @returns that recovery */
export async function untilRecovered(mesh: Operators, count: number, names: readonly string[]) {
  const recovery = await eventually(
    `recovery ${count} at ${names[0]}`,
    async () => {
      return (await recoveryOf(mesh, names[0]!))?.recoveries[count - 1]
    },
    90_000,
  )
  await mesh.reach(recovery.height + 3, names, 90_000)
  return recovery
}

/** Waits until the chain has this many members for the cell of the node, which is named as its first node. */
export async function untilAttested(mesh: Operators, at: string, cell: string, members: number): Promise<void> {
  await eventually(
    `the chain has ${members} members of ${cell}`,
    async () => {
      const operator = (await mesh.validators(at)).operators.find((one) => one.cell === cell)
      return operator?.members.length === members && operator.attested !== null
    },
    90_000,
  )
}
