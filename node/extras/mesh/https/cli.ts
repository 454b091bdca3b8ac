import { kairos } from '../../../../protocols/shared/advice.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable, table } from '../../../base/cli/text.ts'
import { registerSetup } from './cli-setup.ts'
import { renewCertificates, showHttps, type HttpsDocument } from './routes.ts'

export const register: Register = (program, io) => {
  const https = program.command('https').description('set up HTTPS, and show and renew the certificates of this node')
  examples(https, 'kairos https setup', 'kairos https status')
  registerSetup(https, io)
  routeVerb(https, io, showHttps, {
    name: 'status',
    description: 'show the public address, and when each certificate expires',
    examples: ['kairos https status'],
    text,
  })
  routeVerb(https, io, renewCertificates, {
    description: 'order the certificates that are missing or due, without waiting for the next attempt',
    examples: ['kairos https renew', 'kairos https renew --force'],
    text,
  })
}

function text({ url, certificates }: HttpsDocument): string {
  const head = url ?? `This node has no public port; ${kairos('https setup')} opens one.`
  if (certificates.length === 0) return head
  const time = (iso: string | null): string => (iso === null ? '-' : `${iso.slice(0, 16).replace('T', ' ')} UTC`)
  const rows = certificates.map((one) => [one.name, one.source, time(one.expires), time(one.nextOrder)])
  const problems = certificates.flatMap(({ name, problem, remedy }) =>
    problem === null ? [] : [printable(`${name}: ${problem}`), printable(`  ${remedy}`)],
  )
  return [head, table(['CERTIFICATE', 'SOURCE', 'EXPIRES', 'NEXT ORDER'], rows), ...problems].join('\n')
}
