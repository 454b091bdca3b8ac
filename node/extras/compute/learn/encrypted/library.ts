import { readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { shellWord } from '../../../../base/cli/text.ts'
import { enginePlaces } from '../../../../base/host/optional-packages.ts'

/** The bytes of a request depend on the version, so both sides need exactly this one. */
const VERSION = '7.0.0'

function versionIn(folder: string): unknown {
  try {
    return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version
  } catch {
    return undefined
  }
}

/** Looks in the node's directory, and then beside Kairos itself. @returns the folder of the package */
export function findSeal(root: string, who: 'the node' | 'this machine'): string {
  const engines = join(root, 'engines')
  const places = enginePlaces(root, 'node-seal')
  const found = places.map((place) => join(place, 'node-seal')).find((folder) => versionIn(folder) === VERSION)
  if (found !== undefined) return realpathSync(found)
  throw new CodedError('E_NO_ENGINE', `encrypted predictions need node-seal ${VERSION}, and ${who} does not have it`, {
    hint: `run \`npm install --prefix ${shellWord(engines)} --ignore-scripts node-seal@${VERSION}\` on ${who}`,
  })
}
