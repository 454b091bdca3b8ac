import { featureMapKeys } from '../../../../consensus/cell-state/index.ts'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { mayAccess } from '../../../base/http/rights.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { Checker } from './checker.ts'
import { answerCopies, SchemaCopy } from './copy.ts'
import { Registry } from './registry.ts'
import * as routes from './routes.ts'
import type { Schemas } from './types.ts'
import { validatorOf } from './version.ts'

const WATCHED = ['schemas', 'schema-bindings'].map(featureMapKeys)

export function create(node: NodeContext): RunningFeature<Schemas> {
  const cell = node.cellState
  if (cell === undefined) return createOnLightNode(node)
  const registry = new Registry(cell)
  const checker = new Checker(registry)
  const unsubscribe = cell.subscribe(
    (keys) => {
      if (keys.some((key) => WATCHED.some((prefix) => key.startsWith(prefix)))) checker.reset()
    },
    () => checker.reset(),
  )
  return {
    stop: async () => unsubscribe(),
    provides: { problems: counted(node, checker) },
    answers: { schemas: answerCopies(node, registry) },
    handlers: [...readHandlers(cell, registry, checker), ...writeHandlers(cell, registry)],
    checks: () => checksOf(registry),
  }
}

function createOnLightNode(node: NodeContext): RunningFeature<Schemas> {
  const copy = new SchemaCopy(node, () => checker.reset())
  const checker: Checker = new Checker(copy)
  return {
    start: () => copy.open(),
    provides: { refresh: () => copy.refresh(), problems: counted(node, checker) },
    answers: { async *schemas() {} },
  }
}

function counted({ metrics }: NodeContext, checker: Checker): Schemas['problems'] {
  const refusals = metrics.counter('kairos_schema_refusals_total', 'Values that a schema refused', ['kind'])
  return (kind, values) => {
    const problems = checker.problems(kind, values)
    for (const problem of problems) if (problem !== undefined) refusals.inc({ kind })
    return problems
  }
}

function readHandlers(cell: CellState, registry: Registry, checker: Checker): Handler[] {
  const read = async ({ stale }: { stale?: boolean }): Promise<unknown> => stale === true || cell.read()
  const verdict = (problem: string | undefined) => (problem === undefined ? { ok: true } : { ok: false, problem })
  return [
    serve(routes.listSchemas, async ({ params, caller }) => {
      await read(params)
      const names = registry.names().filter((name) => mayAccess(caller, 'schema.read', name))
      return { schemas: names.map((name) => registry.row(name)) }
    }),
    serve(routes.getSchema, async ({ params }) => {
      await read(params)
      const { cid, documents } = registry.version(params.name, params.at)
      return { name: params.name, cid, schema: documents[cid] as Record<string, unknown> }
    }),
    serve(routes.checkAgainstSchema, async ({ params }) => {
      await read(params)
      const { name, at, value } = params
      return verdict(checker.run([{ name, validator: validatorOf(registry.version(name, at)), value }])[0])
    }),
    serve(routes.reviewSchema, async ({ params }) => {
      await read(params)
      return verdict(registry.review(params).problem)
    }),
  ]
}

function writeHandlers(cell: CellState, registry: Registry): Handler[] {
  const change = async (name: string, work: () => Promise<void>): Promise<routes.SchemaRow> => {
    await cell.read()
    await work()
    return registry.row(name)
  }
  return [
    serve(routes.addSchema, ({ params }) => change(params.name, () => registry.add(params))),
    serve(routes.bindSchema, ({ params: { name, target } }) => change(name, () => registry.bind(name, target))),
    serve(routes.unbindSchema, ({ params: { name, target } }) => change(name, () => registry.unbind(name, target))),
    serve(routes.removeSchema, async ({ params: { name } }) => {
      await cell.read()
      const row = registry.row(name)
      await registry.remove(name)
      return row
    }),
  ]
}

function checksOf(registry: Registry): Finding[] {
  const names = registry.names()
  for (const name of names) {
    try {
      registry.version(name)
    } catch (error) {
      const remedy = suggest`add a new version with ${command('schema add', [name, 'FILE', '--compatibility', 'none'], { if: 'chosen' })}`
      return [bad('schemas', `the schema ${name} cannot be read: ${messageOf(error)}`, remedy)]
    }
  }
  return names.length === 0 ? [] : [good('schemas', `all schemas of the cell can be read (${names.length})`)]
}
