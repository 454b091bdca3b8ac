import { writeFile } from 'node:fs/promises'
import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { widthOf, type Io } from '../../../base/cli/io.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { examples, longFlag, type Register } from '../../../base/cli/program.ts'
import { routeFlags, routeVerb } from '../../../base/cli/route-verb.ts'
import { staleFlag } from '../../../base/cli/stale.ts'
import { printable, shellWord } from '../../../base/cli/text.ts'
import { readContent } from '../../../files/content/index.ts'
import { registerRun } from './cli-run.ts'
import { cancelJob, jobLogs, listJobs, showJob, type JobDocument } from './routes.ts'
import { TEMPLATE } from './template.ts'
import { jobText, logText } from './text.ts'

function registerList(job: Command, io: Io): void {
  const command = longFlag(job.command('ls').description('list the jobs of the cell'), io)
  const paramsOf = routeFlags(command, listJobs)
  staleFlag(command, io)
  examples(command, 'kairos job ls', 'kairos job ls --state waiting').action(async (...given: unknown[]) => {
    const jobs: JobDocument[] = []
    for await (const one of createClient(io).rows(listJobs, paramsOf(given))) {
      if (io.flags.json) await io.row(one, () => '')
      else jobs.push(one)
    }
    if (io.flags.json) return
    if (jobs.length === 0) return io.note('no jobs')
    const rows = jobs.map(({ id, name, state, node, reason, result }) => [
      id,
      name,
      state,
      node ?? '-',
      reason ?? result ?? '',
    ])
    const header = ['ID', 'NAME', 'STATE', 'NODE', 'DETAIL']
    await io.row({}, () => narrowTable(header, rows, widthOf(io), { ids: ['ID'], drop: ['DETAIL'] }))
  })
}

function registerLogs(job: Command, io: Io): void {
  const command = job.command('logs <id>').description('print a job’s stderr, and its stdout once it has a result')
  examples(command, 'kairos job logs bafyreib').action(async (id: string) => {
    const client = createClient(io)
    const logs = await client.ask(jobLogs, { id })
    await io.document(logs, () => logText(logs.stderr))
    if (io.flags.json || logs.result === null) return
    for await (const chunk of client.bytes(readContent, { path: `${logs.result}/stdout` })) await io.write(chunk)
  })
}

function registerNew(job: Command, io: Io): void {
  const command = job.command('new [file]').description('write an example job in TypeScript, with its types')
  examples(command, 'kairos job new count.ts').action(async (given: string = 'job') => {
    const file = /\.m?ts$/.test(given) ? given : `${given}.ts`
    await writeFile(file, TEMPLATE, { flag: 'wx' }).catch((error: unknown) => {
      const problem = codeOf(error) === 'EEXIST' ? 'exists already' : `cannot be written: ${messageOf(error)}`
      throw new CodedError('E_INVALID_INPUT', `${file} ${problem}`, { hint: 'give another name' })
    })
    const word = shellWord(file)
    await io.document({ file }, () =>
      printable(`wrote ${file}; try: ${kairos(`job run --local ${word} --input book=${word}`, '')}`),
    )
  })
}

export const register: Register = (program, io) => {
  const job = program.command('job').description('run WASI modules and scripts over content')
  examples(job, 'kairos job new count.ts', 'kairos job run count.ts --input book=./book.txt')
  registerRun(job, io)
  registerList(job, io)
  routeVerb(job, io, showJob, {
    flags: { waitSeconds: { name: 'waitSeconds' } },
    examples: ['kairos job status bafyreib', 'kairos job status bafyreib --wait-seconds 60'],
    text: jobText,
  })
  registerLogs(job, io)
  routeVerb(job, io, cancelJob, {
    examples: ['kairos job cancel bafyreib'],
    text: ({ id }) => `${id} is cancelled`,
  })
  registerNew(job, io)
}
