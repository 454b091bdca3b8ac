/** The text form of a run, with one step in each line. */

export interface Step {
  sentence: string
  /** The next step begins after this time even if this one is unfinished. */
  overlapMs?: number
}

export interface Story {
  /** It fixes the keys, and the delays of the network and the disks. */
  seed: number
  /** One of programs.ts, if the nodes do not run the product as it is. */
  program?: string
  steps: Step[]
}

/** Every story ends with this step without saying so. */
export const SETTLE = 'the faults end, and the operators follow the advice'

export function formatStep({ sentence, overlapMs }: Step): string {
  return overlapMs === undefined ? sentence : `${sentence}, and within ${overlapMs} ms`
}

export function formatStory({ seed, program, steps }: Story): string {
  return [`seed ${seed}`, ...(program ? [`program ${program}`] : []), ...steps.map(formatStep), ''].join('\n')
}

export function parseStep(line: string): Step {
  const [, sentence, overlapMs] = /^(.*?)(?:, and within (\d+) ms)?$/.exec(line)!
  return overlapMs === undefined ? { sentence } : { sentence, overlapMs: Number(overlapMs) }
}

export function parseStory(text: string): Story {
  const story: Story = { seed: 1, steps: [] }
  for (const line of text.split('\n').map((one) => one.trim())) {
    if (line === '' || line.startsWith('#')) continue
    if (/^seed \d+$/.test(line)) story.seed = Number(line.split(' ')[1])
    else if (/^seed\b/.test(line)) throw new RangeError(`"${line}" needs a whole number`)
    else if (/^program \S+$/.test(line)) story.program = line.split(' ')[1]
    else story.steps.push(parseStep(line))
  }
  return story
}
