// The exports of package.json lead into `dist`, which takes a minute to build. In a checkout, these small files lead on to the
// sources instead, so that `import 'kairos-mesh'` works after `npm install`. `npm run build` replaces them.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'

/** @param root - the folder of package.json */
export function linkLibraryToSources(root) {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const targets = Object.values(exports).flatMap((conditions) => Object.values(conditions))
  for (const target of targets.filter((path) => path.endsWith('.js') && !existsSync(join(root, path)))) {
    const source = posix.relative(posix.dirname(target), target.replace('dist/', '').replace(/\.js$/, '.ts'))
    mkdirSync(dirname(join(root, target)), { recursive: true })
    writeFileSync(join(root, target), `export * from '${source}'\n`)
  }
}
