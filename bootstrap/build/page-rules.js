// Two rules of the page that its build enforces, as plugins of esbuild.
import { globSync, readFileSync } from 'node:fs'
import { basename, dirname, join, normalize } from 'node:path'

const NODE_GLOBALS = ['Buffer', 'process', 'global', 'setImmediate', 'clearImmediate', '__dirname', '__filename']
const MARK = 'NODE_GLOBAL_'

/**
 * Fails the build if code that reaches the browser uses a global of Node, unless its file tests for it with `typeof`.
 * The type checker cannot, because the page imports the types of the node's routes.
 */
export const withoutNodeGlobals = {
  name: 'without the globals of Node',
  setup({ initialOptions, onEnd }) {
    // esbuild replaces only the names that no scope declares.
    const marks = Object.fromEntries(NODE_GLOBALS.map((name) => [name, MARK + name]))
    initialOptions.define = { ...initialOptions.define, ...marks }
    onEnd(({ outputFiles = [] }) => ({
      errors: outputFiles.flatMap(({ path, text }) =>
        NODE_GLOBALS.filter((name) => text.includes(MARK + name) && !text.includes(`typeof ${MARK}${name}`)).map(
          (name) => {
            const at = text.indexOf(MARK + name)
            const code = text.slice(Math.max(0, at - 60), at + 100).replaceAll(MARK, '')
            return { text: `${basename(path)} uses ${name}, which a browser lacks: …${code}…` }
          },
        ),
      ),
    }))
  },
}

/**
 * Adds each sheet in a folder of `rooms` to rooms.css, confined to the elements that this folder defines.
 *
 * @param first - the folder whose sheets go to page.css instead
 */
export function roomStyles(source, first) {
  const read = (path) => readFileSync(join(source, path), 'utf8')
  const elementsIn = (folder) =>
    globSync(join(folder, '*.ts'), { cwd: source })
      .toSorted()
      .flatMap((file) => read(file).match(/(?<=customElements\.define\(')[\w-]+/g) ?? [])
  return {
    name: 'styles of rooms',
    setup({ onLoad, esbuild }) {
      onLoad({ filter: /(page|rooms)\.css$/ }, async ({ path }) => {
        const sheets = globSync('rooms/*/*.css', { cwd: source })
          .filter((file) => (dirname(file) === normalize(first)) === path.endsWith('page.css'))
          .toSorted()
          .map(async (file) => {
            const options = { loader: 'css', minifyWhitespace: true, supported: { nesting: false }, sourcefile: file }
            return confined((await esbuild.transform(read(file), options)).code, elementsIn(dirname(file)))
          })
        return { loader: 'css', contents: read(basename(path)) + (await Promise.all(sheets)).join('') }
      })
    },
  }
}

/** Makes each selector of a minified sheet match only these elements and what they contain, with unchanged specificity. */
function confined(css, elements) {
  const scope = `:where(${elements},:is(${elements}) *)`
  const confine = (selector) => selector.replace(/(::.*|:before|:after)?$/, `${scope}$1`)
  return css.replace(/@keyframes[^{]*\{(?:[^{}]*\{[^{}]*\})*\}|([^{};]+)\{/g, (all, selectors) =>
    selectors === undefined || selectors.trim().startsWith('@') ? all : `${listed(selectors).map(confine)}{`,
  )
}

/** Splits at the commas that stand outside of brackets. */
function listed(selectors) {
  const parts = ['']
  let depth = 0
  for (const character of selectors) {
    depth += Number('(['.includes(character)) - Number(')]'.includes(character))
    if (character === ',' && depth === 0) parts.push('')
    else parts[parts.length - 1] += character
  }
  return parts
}
