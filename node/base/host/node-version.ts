// The library imports this module before all others, which would fail under an old Node with errors that do not name the cause.
import { CodedError } from '../../../protocols/shared/errors.ts'

/** `node/required-node.js` repeats this for the command, because an old Node cannot read TypeScript. */
const REQUIRED_NODE = 26

if (Number.parseInt(process.versions.node, 10) < REQUIRED_NODE)
  throw new CodedError(
    'E_NODE_VERSION',
    `Kairos needs Node ${REQUIRED_NODE}, but runs under Node ${process.versions.node}, so install Node ${REQUIRED_NODE} or later`,
  )
