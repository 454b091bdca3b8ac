import { InvalidArgumentError, type Command } from 'commander'
import type { Io } from '../../../base/cli/io.ts'
import { examples } from '../../../base/cli/program.ts'
import { table } from '../../../base/cli/text.ts'
import { readRecording, recordingFlags, type RecordingFlags } from '../prediction/index.ts'
import { LEARNING } from './detector.ts'
import { createWatch, observe, type Episode } from './surprises.ts'

export function registerReplay(parent: Command, io: Io): void {
  const command = parent
    .command('replay')
    .description('show which alerts of the kind surprise a recording would have raised; no node is needed')
    .argument('<file>', 'CSV, NDJSON or EDF, or - for stdin')
  recordingFlags(command)
    .option('--budget <n>', 'how many surprises to allow in a day', budgetArgument, 1)
    .action(async (file: string, flags: RecordingFlags & { budget: number }) => {
      const { values, stepMs, column, momentOf } = await readRecording(file, flags, io)
      const watch = createWatch()
      const spans = new Map<Episode, { from: number; to: number }>()
      for (const [at, value] of values.entries()) {
        const episode = Number.isFinite(value) ? observe(watch, value, { stepMs, budget: flags.budget }) : undefined
        if (episode !== undefined) spans.set(episode, { from: spans.get(episode)?.from ?? at, to: at })
      }
      const episodes = [...spans].map(([{ peak, isSent, text }, { from, to }]) => ({
        from: momentOf(from),
        to: momentOf(to),
        score: peak,
        isSent,
        text,
      }))
      const { count } = watch
      const rows = episodes.map((one) => [one.from, one.to, one.score.toFixed(1), one.isSent ? 'yes' : 'no', one.text])
      const summary =
        count <= LEARNING
          ? `Still learning: the detector needs more than ${LEARNING} readings, and the recording gives ${count}.`
          : `Surprises in ${count} readings: ${episodes.length}. Within the budget: ${episodes.filter(({ isSent }) => isSent).length}.`
      await io.document(
        {
          column,
          stepS: stepMs / 1000,
          readings: count,
          gaps: values.length - count,
          isLearning: count <= LEARNING,
          episodes,
        },
        () => (rows.length === 0 ? '' : table(['FROM', 'TO', 'SCORE', 'SENT', 'WHAT'], rows)) + summary,
      )
    })
  examples(command, 'kairos alert replay bootstrap/recording/seattle-weather-hourly-normals.csv --column wind')
}

function budgetArgument(text: string): number {
  if (!(Number(text) > 0 && Number(text) < Infinity))
    throw new InvalidArgumentError('Give a number above 0, such as 0.5.')
  return Number(text)
}
