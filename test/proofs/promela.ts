// Wraps a model in the processes that Spin runs (test/proofs/README.md, "Writing a model").
import { readFileSync } from 'node:fs'
import type { Bounds } from './types.ts'

interface Step {
  readonly name: string
  readonly isFair: boolean
  /** The number of values of each argument, or the name of a bound. */
  readonly ranges: readonly string[]
}

export interface Source {
  readonly text: string
  readonly steps: readonly Step[]
  readonly defects: readonly { name: string; number: number; isEndless: boolean; isAssumed: boolean }[]
}

export const MAX_ARGS = 5

export function readModel(file: string): Source {
  const text = readFileSync(file, 'utf8')
  const steps = [...text.matchAll(/^inline (\w+)\(.*\) \{ \/\* (fair )?step(.*)\*\//gm)].map(
    ([, name, fair, rest]) => ({
      name: name!,
      isFair: fair !== undefined,
      ranges: [...rest!.matchAll(/< (\w+)/g)].map(([, range]) => range!),
    }),
  )
  const defects = [...text.matchAll(/^#define (\w+) \(defect == (\d+)\)(.*)/gm)].map(([, name, number, rest]) => ({
    name: name!,
    number: Number(number),
    isEndless: rest!.includes('never ends'),
    isAssumed: rest!.includes('assumed'),
  }))
  return { text, steps, defects }
}

function head({ text }: Source, bounds: Bounds): string {
  const defines = Object.entries(bounds).map(([name, value]) => `#define ${name} ${value}\n`)
  return `${defines.join('')}byte defect;\n${text}\n`
}

/** The defect is chosen when the search starts, so that one compilation serves all of them. */
const PLANT = 'c_code { now.defect = atoi(getenv("DEFECT")); }'

function choices({ steps }: Source, bounds: Bounds) {
  return steps.flatMap(({ name, isFair, ranges }) => {
    let lists: number[][] = [[]]
    for (const range of ranges) {
      const length = bounds[range] ?? Number(range)
      if (!(length > 0)) throw new Error(`the step ${name} has the unknown range ${range}`)
      lists = lists.flatMap((list) => Array.from({ length }, (_, value) => [...list, value]))
    }
    return lists.map((args) => ({
      actor: isFair ? `${name} ${args[0]}` : undefined,
      line: `:: d_step { ${name}(${args.join()}); printf("step ${name}(${args.join()})\\n"); invariants() }\n`,
    }))
  })
}

export function forSafety(source: Source, bounds: Bounds): string {
  const lines = choices(source, bounds).map(({ line }) => line)
  return `${head(source, bounds)}init { ${PLANT};\ndo\n${lines.join('')}od }\n`
}

/** Each fair step of each node is a process, and Spin schedules processes fairly. All other steps stop at some time. */
export function forLiveness(source: Source, bounds: Bounds): string {
  const groups = [...Map.groupBy(choices(source, bounds), ({ actor }) => actor)]
  const processes = groups.map(([actor, group], at) => {
    // The idle loop turns a run that is stuck into a cycle, which is all that a search under fairness finds.
    const end = actor === undefined ? ':: isCalm = true; break od; do :: d_step { isCalm -> skip }\n' : ''
    return `proctype actor${at}() { do\n${group.map(({ line }) => line).join('')}${end}od }\n`
  })
  const start = groups.map((_, at) => `run actor${at}()`).join('; ')
  return `${head(source, bounds)}bool isCalm;\n${processes.join('')}init { atomic { ${PLANT}; ${start} } }
ltl ends { (<> isCalm) -> <> [] (ENDED) }\n`
}

/** The model reads events from its standard input, and can take only the step that the next event names. */
export function forTraces(source: Source, bounds: Bounds): string {
  const args = Array.from({ length: MAX_ARGS }, (_, at) => `event[${at + 2}]`)
  const lines = source.steps.map(
    ({ name, ranges }, at) => `:: event[0] == ${at} -> ${name}(${args.slice(0, ranges.length).join()})\n`,
  )
  return `${head(source, bounds)}int event[${MAX_ARGS + 2}], explained;
init { do :: atomic {
c_code { int i; for (i = 0; i < ${MAX_ARGS + 2}; i++) if (scanf("%d", &now.event[i]) != 1) now.event[0] = -1; };
if\n${lines.join('')}fi;
event[1] < 0 || event[1] == (VIEW(event[2]));
invariants(); explained++;
c_code { printf("explained %d\\n", now.explained); }
} od }\n`
}
