import { elsewhere, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import { bindings } from './commands.ts'
import { schemas } from './feature.ts'
import type { BindingKind, Schemas, Written } from './types.ts'

type Node = Pick<EarlyContext, 'cellState' | 'load'>

/** @returns undefined while the cell has bound no schema, so that the validator is not loaded */
export async function schemasOf(node: Node): Promise<Schemas | undefined> {
  const isUsed = node.cellState !== undefined && bindings.use(node.cellState.tree).keys > 0
  return isUsed ? node.load(schemas) : undefined
}

/**
 * The node that takes a write calls this first, once for all values of the request.
 *
 * @throws {CodedError} E_SCHEMA_MISMATCH, E_SCHEMA_COSTLY
 */
export async function checkValues(node: Node, kind: BindingKind, values: readonly Written[]): Promise<void> {
  const needsCopy = node.cellState === undefined && kind === 'reg' && values.length > 0
  const known = await (needsCopy ? node.load(schemas) : schemasOf(node))
  await known?.refresh?.()
  const problem = known?.problems(kind, values).find((found) => found !== undefined)
  if (problem !== undefined)
    throw new CodedError('E_SCHEMA_MISMATCH', problem, {
      hint: suggest`correct the value; ${elsewhere('schema get', ['NAME'])} on a full node prints the schema`,
    })
}
