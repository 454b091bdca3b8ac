import { EXIT } from '../../base/host/error-kinds.ts'
import type { Finding } from '../../base/host/findings.ts'
import { forThisNode, type Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { counted, folded, printable } from '../../base/cli/text.ts'

/** The indentation of the lines below a verdict. */
const INDENT = 6

export const register: Register = (program, io) => {
  const command = program
    .command('doctor')
    .description('check this node, running or not, and suggest remedies; exit code 5 if something is wrong')
    .option('--all', 'on a terminal, also list the checks that passed')
    .option('--bundle <file>', 'also write a support bundle, which contains no secrets')
    .action(async ({ all, bundle }: { all?: true; bundle?: string }) => {
      const [{ examine }, { writeBundle }] = await Promise.all([
        import('./doctor/examine.ts'),
        import('./doctor/bundle.ts'),
      ])
      const findings = await examine(io)
      const healthy = findings.every(({ ok }) => ok)
      io.exitCode = healthy ? EXIT.ok : EXIT.unhealthy
      if (bundle !== undefined) {
        if (!(await writeBundle(io, bundle, findings))) return
        io.note(`wrote ${bundle}`)
      }
      await io.document({ healthy, findings }, (width) =>
        (all || width === undefined ? report : summary)(io, findings, width),
      )
    })
  examples(command, 'kairos doctor', 'kairos doctor --bundle report.json')
}

function summary(io: Io, findings: readonly Finding[], width: number | undefined): string {
  const problems = findings.filter(({ ok, remedy }) => !ok || remedy !== undefined)
  const passed = `${counted(findings.length - problems.length, 'check')} passed; --all lists them`
  return `${report(io, problems, width)}\n${passed}`.trimStart()
}

function report(io: Io, findings: readonly Finding[], width: number | undefined): string {
  const lines = (isRisk: true | undefined): string =>
    findings
      .filter((one) => one.isRisk === isRisk)
      .map((one) => describe(io, one, width))
      .join('')
  const risks = lines(true)
  return `${lines(undefined)}${risks === '' ? '' : `\nIf this machine died now:\n${risks}`}`
}

function describe(io: Io, { check, ok, message, remedy }: Finding, width = Infinity): string {
  const verdict = ok ? (remedy === undefined ? 'ok  ' : 'WARN') : 'BAD '
  const lines = [`${check}: ${message}`, ...(remedy === undefined ? [] : [forThisNode(io, remedy)])].flatMap((text) =>
    folded(printable(text), width - INDENT),
  )
  return lines.map((line, index) => `${(index === 0 ? verdict : '').padEnd(INDENT)}${line}\n`).join('')
}
