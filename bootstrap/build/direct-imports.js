// A feature imports another through its index.ts, and loading that file would load everything that it exports. Every build
// therefore rewrites such an import to the files that define the names (docs/internals/contributing.md, "Import directions").
import { readFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { root } from '../../node/fresh-bundle.js'

const FEATURE_INDEX = /^(dist[\\/])?node[\\/](extras[\\/])?([^\\/]+[\\/]){2}index\.[jt]s$/
const STATIC = /^(import|export) \{([^}]*)\} from ['"](\.[^'"]*\/index\.[jt]s)['"]/gm
const DYNAMIC = /const \{([^}]*)\} =\s+await import\(['"](\.[^'"]*\/index\.[jt]s)['"]\)/g
const RE_EXPORT = /^export \{([^}]*)\} from ['"]([^'"]+)['"]/gm

/**
 * @param text - the source of one of our modules, as TypeScript or as compiled
 * @param file - its absolute path
 * @param onRead - is told the absolute path of each index that the result depends on
 */
export function withDirectImports(text, file, onRead = () => {}) {
  const rewrite = (statement, names, path, write) => {
    const index = join(dirname(file), path)
    if (!FEATURE_INDEX.test(relative(root, index))) return statement
    onRead(index)
    const files = definingFiles(index)
    // The index keeps a name that it does not have, so that the bundler reports it.
    const fileOf = (name) => `${dirname(path)}/${files.get(/^\w+/.exec(name)[0]) ?? basename(path)}`.replace('/./', '/')
    return valuesIn(names)
      .map((name) => write(name, fileOf(name)))
      .join('; ')
  }
  return text
    .replace(STATIC, (statement, keyword, names, path) =>
      rewrite(statement, names, path, (name, from) => `${keyword} { ${name} } from '${from}'`),
    )
    .replace(DYNAMIC, (statement, names, path) =>
      rewrite(statement, names, path, (name, from) => `const { ${name} } = await import('${from}')`),
    )
}

/** @returns for each value that an index exports, the path of its file as the index spells it */
function definingFiles(index) {
  const statements = [...readFileSync(index, 'utf8').matchAll(RE_EXPORT)]
  return new Map(statements.flatMap(([, names, path]) => valuesIn(names).map((name) => [name, path])))
}

function valuesIn(names) {
  return names
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '' && !name.startsWith('type '))
}
