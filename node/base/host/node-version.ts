import { CodedError } from '../../../protocols/shared/errors.ts'

/** libp2p needs this version, and `kairos update` brings no newer one. `node/bin.js` names it too, because an old Node must be able to read that file alone. */
export const OLDEST_NODE = [22, 19] as const

/** @throws {CodedError} E_NODE_VERSION if this version of Node cannot run a node */
export function requireNodeVersion(version: string): void {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  if (major > OLDEST_NODE[0] || (major === OLDEST_NODE[0] && minor >= OLDEST_NODE[1])) return
  throw new CodedError(
    'E_NODE_VERSION',
    `Kairos needs Node ${OLDEST_NODE.join('.')} or newer, and this is ${version}`,
    {
      hint: 'run your program with a newer Node, such as node_modules/.bin/node, which the package brings',
    },
  )
}
