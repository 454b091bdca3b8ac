import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as NodeDataChannel from 'node-datachannel'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { shellWord } from '../../../base/cli/text.ts'

export type Library = Pick<typeof NodeDataChannel, 'PeerConnection'>

const VERSION = '0.34.0'
/** An update of Kairos does not update this library, so what earlier releases had their users install is loaded too. */
const isSupported = (version: string): boolean => /^0\.(33\.([4-9]|\d{2,})|34\.\d+)$/.test(version)

/**
 * Only the node's directory counts. Helia brings a copy with the binary of the system that built the package, and members
 * must not reach native code that the operator has not asked for.
 */
const manifestIn = (root: string): string => join(root, 'engines/node_modules/node-datachannel/package.json')

export const hasLibrary = (root: string): boolean => existsSync(manifestIn(root))

export function howToInstall(root: string): string {
  const command = `npm install --prefix ${shellWord(join(root, 'engines'))} --ignore-scripts node-datachannel@${VERSION}`
  return `run \`${command}\`, and restart the node`
}

/** @throws {CodedError} E_WEBRTC_FAILED if the library has another version, or no binary for this system */
export function loadLibrary(root: string): Library {
  try {
    const { version } = JSON.parse(readFileSync(manifestIn(root), 'utf8')) as { version: string }
    if (!isSupported(version)) throw new Error(`its version is ${version}, and not ${VERSION}`)
    return createRequire(manifestIn(root))('node-datachannel') as Library
  } catch (cause) {
    const reason = messageOf(cause).split('\n')[0]
    throw new CodedError('E_WEBRTC_FAILED', `node-datachannel cannot be loaded: ${reason}`, { cause })
  }
}
