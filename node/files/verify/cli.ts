import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { createStatusLine, percent } from '../../base/cli/progress.ts'
import { counted, humanSize, printable } from '../../base/cli/text.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { showVerify } from '../content/index.ts'
import { atFlag, contentMeant, verifyPin } from '../pins/index.ts'
import { verifyCopies, type CopyCheck } from './routes.ts'

export const register: Register = (pin, io) => {
  const command = atFlag(pin.command('verify <cid>'))
    .description(
      'check the hash of every block of a pin, or of one version of a name; exit code 5 if one is damaged or missing',
    )
    .option('--repair', 'fetch damaged or missing blocks from other nodes')
    .option(
      '--all',
      'have every holder, also at other operators, check and repair its copy; without it, only this node',
    )
    .action(async (text: string, { repair, all, at }: { repair?: true; all?: true; at?: string }) => {
      const client = createClient(io)
      const path = await contentMeant(client, text, at)
      await (all
        ? showChecks(io, client.rows(verifyCopies, { path }))
        : showVerify(io, client.rows(verifyPin, { path, repair })))
    })
  examples(
    command,
    'kairos pin verify survey --all',
    'kairos pin verify bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e --repair',
  )
}

const isWhole = ({ state }: CopyCheck): boolean => state === 'whole' || state === 'repaired'
const holderOf = ({ cell, node }: CopyCheck): string => (node === '' || node === cell ? cell : `${node} (${cell})`)

async function showChecks(io: Io, rows: AsyncIterable<CopyCheck>): Promise<void> {
  const [line, running, results] = [createStatusLine(io), new Map<string, string>(), [] as CopyCheck[]]
  for await (const row of rows) {
    if (row.state === 'checking') {
      running.set(holderOf(row), percent(row.blocks, row.totalBlocks))
      line.show(() => printable(`checking: ${[...running].map((pair) => pair.join(' ')).join(', ')}`))
      if (!io.flags.json) continue
    } else {
      running.delete(holderOf(row))
      results.push(row)
    }
    line.clear()
    await io.row(row, () => printable(`${holderOf(row)}: ${resultText(row)}`))
  }
  if (!results.every(isWhole)) io.exitCode = EXIT.unhealthy
  if (!io.flags.json) await io.write(`${summaryOf(results)}\n`)
}

function resultText({ state, blocks, bytes, faults, repaired, message }: CopyCheck): string {
  const checked = `${counted(blocks, 'block')} checked, ${humanSize(bytes)}`
  if (state === 'whole') return `whole; ${checked}`
  if (state === 'repaired') return `repaired ${counted(repaired, 'damaged or missing block')}; ${checked}`
  if (state === 'damaged')
    return `lacks ${faults - repaired} of ${counted(blocks, 'block')}, which it could not fetch: ${message}`
  return `${state === 'unchecked' ? 'not checked' : 'incomplete'}: ${message}`
}

function summaryOf(results: readonly CopyCheck[]): string {
  const [whole, unchecked] = [
    results.filter(isWhole).length,
    results.filter(({ state }) => state === 'unchecked').length,
  ]
  const rest = unchecked === 0 ? '' : `, and ${unchecked} could not be checked`
  return `${whole} of ${results.length} ${results.length === 1 ? 'copy' : 'copies'} ${whole === 1 ? 'is' : 'are'} whole${rest}`
}
