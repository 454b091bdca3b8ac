import { Option } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import type { Finding } from '../../base/host/findings.ts'
import { forThisNode, type Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { counted, folded, printable } from '../../base/cli/text.ts'
import { HEALTH_WORDS, judgeHealth } from './health.ts'
import { peerFlag } from '../../base/cli/peer-flag.ts'

const MAX_TIPS = 3
/** The indentation of the lines below a verdict. */
const INDENT = 6

export const register: Register = (program, io) => {
  const command = program
    .command('doctor')
    .description('check this node, running or not, and suggest remedies; exit code 5 if something is wrong')
    .option('--all', 'also list the advice and the checks that passed')
    .addOption(
      new Option('--bundle <file>', 'also write a support bundle, which contains no secrets').conflicts('peer'),
    )
    .action(async ({ all, bundle }: { all?: true; bundle?: string }) => {
      const [{ examine }, { writeBundle }] = await Promise.all([
        import('./doctor/examine.ts'),
        import('./doctor/bundle.ts'),
      ])
      const incidents: Finding[] = []
      const findings = await examine(io, (some) => incidents.push(...some))
      const healthy = findings.every(({ ok }) => ok)
      io.exitCode = healthy ? EXIT.ok : EXIT.unhealthy
      if (bundle !== undefined) {
        if (!(await writeBundle(io, bundle, findings))) return
        io.note(`wrote ${bundle}`)
      }
      const shown = [...findings, ...incidents]
      await io.document({ healthy, findings, ...(incidents.length > 0 && { incidents }) }, (width = Infinity) =>
        (all ? report : summary)(io, shown, width),
      )
      const { problems, tips } = judgeHealth(shown)
      if (io.peer !== undefined && !io.flags.json && (all || problems.length + tips.length > 0))
        io.note(`The advice is meant for the machine of ${printable(io.peer.name)}.`)
    })
  examples(
    peerFlag(command, io, 'doctor'),
    'kairos doctor',
    'kairos doctor --peer nas',
    'kairos doctor --bundle report.json',
  )
}

/** The problems, the verdict, and what would make the node safer in one sentence. */
function summary(io: Io, findings: readonly Finding[], width: number): string {
  const { state, problems, tips } = judgeHealth(findings)
  const [faults, warnings] = [false, true].map((ok) => problems.filter((one) => one.ok === ok).length)
  const counts = [...(faults ? [counted(faults, 'fault')] : []), ...(warnings ? [counted(warnings, 'warning')] : [])]
  const isStopped = findings.some(({ check, isUnknown }) => check === 'node' && isUnknown)
  const found = state === 'good' ? 'No problems found' : `Found ${counts.join(' and ')}`
  const isBarred = problems.length === 1 && problems[0]!.check === 'token' && problems[0]!.isUnknown
  const verdict = isBarred
    ? 'This token may not run the checks of the node, so its health is unknown.'
    : isStopped
      ? `${found} in the files. The node is not running, so nothing else can be checked; ${kairos('up')} starts it.`
      : `${found}: ${HEALTH_WORDS[state]}.`
  const few = new Intl.ListFormat('en').format(tips.slice(-MAX_TIPS).reverse())
  const safer = tips.length === 0 ? [] : [`To be safer: ${few}. ${kairos('doctor --all')} says how.`]
  const closing = [verdict, ...safer].flatMap((text) => folded(printable(forThisNode(io, text)), width))
  return `${report(io, [...problems, ...findings.filter(({ waitsFor }) => waitsFor)], width)}\n${closing.join('\n')}`.trimStart()
}

function report(io: Io, findings: readonly Finding[], width: number): string {
  const lines = (isRisk: true | undefined): string =>
    findings
      .map((one) => withoutRepeatedPlan(one, findings))
      .filter((one) => one.isRisk === isRisk)
      .map((one) => describe(io, one, width))
      .join('')
  const risks = lines(true)
  return `${lines(undefined)}${risks === '' ? '' : `\nIf this machine died now:\n${risks}`}`
}

/** Several facts have one plan, which is printed with the first of them. */
function withoutRepeatedPlan(one: Finding, all: readonly Finding[]): Finding {
  const first = all.find(({ isDiagnosed, remedy }) => isDiagnosed && remedy === one.remedy)
  return one.isDiagnosed && first !== one
    ? { ...one, remedy: `Follow the advice above first, and then run ${kairos('doctor')} again.` }
    : one
}

function markOf({ ok, remedy, isAdvice, isUnknown, waitsFor }: Finding): string {
  if (!ok) return 'BAD'
  if (waitsFor !== undefined) return waitsFor === 'you' ? 'YOU' : 'wait'
  if (remedy !== undefined) return isAdvice ? 'note' : 'WARN'
  return isUnknown ? '?' : 'ok'
}

function describe(io: Io, finding: Finding, width: number): string {
  const { check, message, remedy, actions = [] } = finding
  const lines = [
    `${check}: ${message}`,
    ...(remedy === undefined ? [] : [forThisNode(io, { text: remedy, actions })]),
  ].flatMap((text) => folded(printable(text), width - INDENT))
  return lines.map((line, index) => `${(index === 0 ? markOf(finding) : '').padEnd(INDENT)}${line}\n`).join('')
}
