import { UpdateCell, UpdateWriters } from '../helpers/update-cell.ts'
import { inDays, makeRelease, makeSigners } from '../helpers/update-releases.ts'
import { buildProgram, packProgram } from '../../bootstrap/release/program.ts'
import { signRelease, type Signers } from '../../bootstrap/release/sign.ts'
import { PROGRAM_TARGET } from '../../node/extras/ops/update/stage.ts'
import { LONG_WORK, type Stage } from '../helpers/processes.ts'
import type { Report } from './figure.ts'

const VERSION = '90.0.0'

/** Updates a cell of three under writes. `BENCH_RELEASE=small` skips the build, and reuses the libraries of this checkout. */
export async function benchUpdate(): Promise<Report> {
  const isSmall = process.env['BENCH_RELEASE'] === 'small'
  const cell = await UpdateCell.open()
  let writers: UpdateWriters | undefined
  try {
    const { stage } = cell
    const signers = await makeSigners(stage.path('keys'))
    const cid = await cell.add(await (isSmall ? makeRelease(signers, VERSION) : wholeRelease(stage, signers)))
    await cell.trust(signers.directory)
    writers = new UpdateWriters(cell)
    const begunAt = performance.now()
    await stage.did('a', ['update', 'apply', cid], LONG_WORK)
    const seconds = (performance.now() - begunAt) / 1000
    await writers.stop()
    const figures = [
      { name: 'updating three nodes', value: seconds, unit: 's', target: '≤ 120' },
      { name: 'longest pause in writes meanwhile', value: writers.longestPauseMs / 1000, unit: 's', target: '≤ 3' },
    ]
    const release = isSmall ? 'a release that reuses this checkout' : 'a whole release'
    return {
      figures,
      remarks: [
        `The time is that of \`kairos update apply\` with ${release}, while a client writes through each node.`,
      ],
    }
  } finally {
    await writers?.stop()
    await cell.close()
  }
}

async function wholeRelease(stage: Stage, signers: Signers): Promise<string> {
  const [archive, out] = [stage.path(PROGRAM_TARGET), stage.path('release')]
  await packProgram(await buildProgram(stage.path(), VERSION), archive)
  await signRelease({ signers, version: VERSION, files: [archive], expires: inDays(1), out })
  return out
}
