import { readFileSync } from 'node:fs'
import { MUTANTS } from './mutants.ts'
import { forLiveness, forSafety, forTraces, readModel, type Source } from './promela.ts'
import { compile, output, search } from './spin.ts'
import type { Job, Model, Outcome } from './types.ts'

export interface Options {
  readonly directory: string
  readonly isLarge: boolean
  readonly seeds: number | undefined
}

/** @returns the checks of one model. Each yields the lines of its report, or throws. */
export function checksOf(name: string, model: Model, options: Options): Promise<string[]>[] {
  const source = readModel(model.file)
  const unmatched = source.defects.filter(
    (one) => !one.isAssumed && !one.isEndless && !MUTANTS[name]?.[one.name]?.length,
  )
  if (source.defects.length < 2) return [Promise.reject(new Error('a model needs two planted defects'))]
  if (unmatched.length > 0)
    return [Promise.reject(new Error(`the planted defect ${unmatched[0]!.name} needs a mutant of the real code`))]
  const kinds = model.liveness === undefined ? [false] : [false, true]
  return [
    ...kinds.map((isLiveness) => explore(source, model, options, isLiveness)),
    validate(name, source, model, options),
  ]
}

async function explore(source: Source, model: Model, { directory, isLarge }: Options, isLiveness: boolean) {
  const bounds = { ...model.bounds, ...(isLarge && model.larger), ...(isLiveness && model.liveness) }
  const cwd = isLiveness
    ? await compile(directory, forLiveness(source, bounds), ['-O1', '-DNFAIR=12'])
    : await compile(directory, forSafety(source, bounds), ['-O1', '-DSAFETY'])
  const [kind, flags] = isLiveness ? ['liveness', ['-a', '-f']] : ['safety', ['-E']]
  const { states, error, schedule } = await search(cwd, flags, 0)
  if (error !== undefined) throw new Error(`${kind} fails: ${error}\n${schedule}`)
  const limits = Object.entries(bounds).map((bound) => bound.join('='))
  const lines = [`${kind} holds in ${states} states (${limits.join(' ')})`]
  for (const defect of source.defects.filter(({ isEndless }) => isEndless === isLiveness)) {
    const found = await search(cwd, flags, defect.number)
    if (found.error === undefined) throw new Error(`the planted defect ${defect.name} was not found`)
    lines.push(`found the planted defect ${defect.name}`)
  }
  return lines
}

async function record(job: Job): Promise<Outcome> {
  const { mutant } = job
  if (mutant !== undefined) requireText(mutant.file, mutant.from, 'update its mutant in test/proofs/mutants.ts')
  const args = ['--no-warnings', 'test/proofs/record.ts', JSON.stringify(job)]
  return JSON.parse(await output(process.execPath, args)) as Outcome
}

function requireText(file: string, text: string, remedy: string): void {
  if (!readFileSync(file, 'utf8').includes(text)) throw new Error(`${file} no longer contains "${text}"; ${remedy}`)
}

/** Whether the source has this expression whole. `a > b` is not in a source that has only `a > b * 2`. */
export function hasExpression(source: string, code: string): boolean {
  return source.split(code).some((rest, at) => at > 0 && !/^(\w|\s+[-+*/|&?])/.test(rest))
}

async function validate(name: string, source: Source, model: Model, options: Options): Promise<string[]> {
  const seeds = options.seeds ?? model.seeds * (options.isLarge ? 20 : 1)
  const cwd = await compile(options.directory, forTraces(source, { ...model.bounds, ...model.traced }), ['-DSAFETY'])
  const job = { name, cwd, steps: source.steps.map((step) => step.name) }
  const { rejected, taken, events } = await record({ ...job, seeds })
  if (rejected !== undefined)
    throw new Error(`the model cannot explain the real code at ${rejected.where}, after\n${rejected.before}`)
  const unused = job.steps.filter((step) => !taken.includes(step))
  if (unused.length > 0) throw new Error(`no trace has the steps ${unused.join(', ')}; try more seeds`)
  const lines = [`accepted ${seeds} traces with ${events} events, which cover all ${taken.length} steps`]
  const missed: string[] = []
  for (const [defect, mutants] of Object.entries(MUTANTS[name]!))
    for (const mutant of mutants) {
      const { rejected: caught } = await record({ ...job, seeds: model.seeds, mutant })
      if (caught === undefined) missed.push(`the model accepts ${mutant.file} with "${mutant.to}" for "${mutant.from}"`)
      else lines.push(`rejected ${defect} in ${mutant.file} at ${caught.where}`)
    }
  if (missed.length > 0) throw new Error(missed.join('\n'))
  return lines
}

/** Each claim echoes `holds:` or `fails:` before z3 looks for a counterexample. */
export async function checkArithmetic(file: string): Promise<string[]> {
  const text = readFileSync(file, 'utf8')
  for (const [, path, code] of text.matchAll(/^; code (\S+): (.*)/gm))
    if (!hasExpression(readFileSync(path!, 'utf8'), code!))
      throw new Error(`${path} no longer contains "${code}"; update ${file}`)
  const answers = [...(await output('z3', [file])).matchAll(/^((holds|fails): .*)\n(.*)/gm)]
  if (answers.length !== text.match(/\(check-sat\)/g)?.length)
    throw new Error(`z3 did not answer every claim of ${file}`)
  return answers.map(([, claim, kind, answer]) => {
    if (answer !== (kind === 'holds' ? 'unsat' : 'sat')) throw new Error(`z3 answers ${answer} to "${claim}"`)
    return claim!.replace(/^fails:/, 'refuted as expected:')
  })
}
