/** Our own rules for oxlint (docs/internals/contributing.md, "Codes and sentences"). */

/** The names under which the code keeps sentences for people. */
const SENTENCE = /(^(why|advice|error)|[mM]essage(Of)?|[rR]eason(Of)?|[hH]int|[wW]arning|[rR]emedy|[pP]roblem)$/
const TWO_WORDS = /(?<![\\\w])[A-Za-z][a-z]+,? \(?[a-z]{2}/
/** A code such as E_NO_QUORUM has no such word. */
const WORD = /(?<!\\)[a-z]{3}/
const SEARCHES = new Set([
  'includes',
  'startsWith',
  'endsWith',
  'indexOf',
  'lastIndexOf',
  'match',
  'matchAll',
  'search',
])
const CONVERSIONS = new Set(['toLowerCase', 'toString', 'trim', 'slice'])
const WRAPPERS = new Set(['ChainExpression', 'TSNonNullExpression', 'TSAsExpression'])

const ADVICE =
  'This decides by the words of a sentence. Use a code or a field. Words that other nodes send belong in ' +
  'protocols/shared/released-texts.ts. If another program wrote the text, disable the rule here and name that program.'

function isSentence(node) {
  if (node === undefined) return false
  if (WRAPPERS.has(node.type)) return isSentence(node.expression)
  if (node.type === 'LogicalExpression') return isSentence(node.left)
  if (node.type === 'MemberExpression') return !node.computed && isSentence(node.property)
  if (node.type !== 'CallExpression') return SENTENCE.test(node.name ?? '')
  if (node.callee.name === 'String') return isSentence(node.arguments[0])
  return isSentence(CONVERSIONS.has(node.callee.property?.name) ? node.callee.object : node.callee)
}

function create(context) {
  function findDefinition(node) {
    for (let scope = context.sourceCode.getScope(node); scope !== null; scope = scope.upper)
      if (scope.set.has(node.name)) return scope.set.get(node.name).defs[0]
    return undefined
  }

  /** Returns the fixed text of a string or a regular expression, even if a constant holds it. */
  function readPattern(node, mayLookUp = true) {
    if (node?.type === 'Literal') return node.regex?.pattern ?? (typeof node.value === 'string' ? node.value : '')
    if (node?.type === 'TemplateLiteral') return node.quasis.map(({ value }) => value.raw).join('_')
    if (node?.type === 'NewExpression' && node.callee.name === 'RegExp') return readPattern(node.arguments[0], false)
    if (node?.type !== 'Identifier' || !mayLookUp) return ''
    const definition = findDefinition(node)
    // The text of an imported constant is out of sight, so its name stands for it.
    return definition?.type === 'ImportBinding' ? node.name.toLowerCase() : readPattern(definition?.node.init, false)
  }

  function checkSearch(node, text, pattern) {
    if ((isSentence(text) ? WORD : TWO_WORDS).test(readPattern(pattern))) context.report({ node, message: ADVICE })
  }

  /** A state such as `in sync` is no sentence, and a constant that is compared whole survives any rewording. */
  function checkEquality(node, text, pattern) {
    if (isSentence(text) && TWO_WORDS.test(readPattern(pattern, false))) context.report({ node, message: ADVICE })
  }

  return {
    CallExpression({ callee: { object, property }, arguments: [first] }) {
      if (SEARCHES.has(property?.name)) checkSearch(property, object, first)
      else if (property?.name === 'test' || property?.name === 'exec') checkSearch(property, first, object)
    },
    BinaryExpression(node) {
      if (!/^[=!]=/.test(node.operator)) return
      checkEquality(node, node.left, node.right)
      checkEquality(node, node.right, node.left)
    },
    SwitchStatement({ discriminant, cases }) {
      for (const one of cases) checkEquality(one, discriminant, one.test)
    },
  }
}

const AWAIT_PROPERTY =
  'Write `await fc.assert(…)`, with `import * as fc`, or return it from the test. Otherwise the test passes whatever the property finds.'
const RUNS_PROPERTY = /^(assert|check)$/

function isAwaited({ parent }) {
  if (parent.type === 'AwaitExpression') return true
  const returning = parent.type === 'ReturnStatement' ? parent.parent.parent : parent
  const { callee } = (returning.type.endsWith('FunctionExpression') && returning.parent) || {}
  return (callee?.property ?? callee)?.name === 'it'
}

function requireAwaitedProperties(context) {
  return {
    ImportDeclaration({ source, specifiers }) {
      if (source.value !== 'fast-check') return
      for (const node of specifiers)
        if (node.imported ? RUNS_PROPERTY.test(node.imported.name) : node.local.name !== 'fc')
          context.report({ node, message: AWAIT_PROPERTY })
    },
    MemberExpression(node) {
      if (node.object.name === 'fc' && RUNS_PROPERTY.test(node.property.name) && !isAwaited(node.parent))
        context.report({ node, message: AWAIT_PROPERTY })
    },
  }
}

module.exports = {
  meta: { name: 'kairos' },
  rules: { 'no-english-match': { create }, 'await-property': { create: requireAwaitedProperties } },
}
