import type { NodeContext } from '../../base/host/node-context.ts'

/** The release with this version of the cell's commands brought runtime 2. */
const WEB_SINCE = 7

/** Whether a connected member runs a release whose scripts lack some or all of the web APIs. */
export function lacksWeb({ network }: Pick<NodeContext, 'network'>, peerId: string): boolean {
  const heads = network.status(peerId)?.heads
  return heads !== undefined && !(Number(heads['commands']) >= WEB_SINCE)
}

export const webAdvice = (member: string): string =>
  `${member} runs an earlier release, whose scripts lack web APIs such as Intl; upgrade ${member}`
