/** Imports point one way (docs/contributing.md, "Import directions"). */
const never = (name, from, to, comment) => ({
  name,
  comment,
  severity: 'error',
  from: { path: from },
  to: { path: to },
})

/** Folders of node/ that serve every feature. */
const TOOLKITS = 'base'
/** These files say what a feature is and what it gets, so they name the types of the services. They import no value. */
const CONTRACT = '^node/base/host/(feature|feature-host|node-context|on-demand|feature-host|rewind)\\.ts$'
/**
 * The only exceptions to the rule on index.ts. Like the files directly in node/, these folders assemble a program from the
 * parts of features, and no feature imports them. If the indexes exported those parts, each would load its whole feature.
 */
const ASSEMBLIES = '^node/app/(start|library|page/browser)/'

module.exports = {
  forbidden: [
    {
      name: 'no-cycles',
      comment:
        'but for what is loaded when it is called: the table of features names every verb, and `run` starts the table',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only', 'dynamic-import'] } },
    },
    {
      name: 'toolkits-know-no-feature',
      comment: 'a toolkit reaches neither a feature nor the table of features, not even through other files',
      severity: 'error',
      from: { path: `^node/(${TOOLKITS})/`, pathNot: CONTRACT },
      to: { path: `^node/(?!(${TOOLKITS})/)`, reachable: true },
    },
    {
      name: 'the-contract-names-only-types',
      comment: 'the contract may name the type of a service, but it loads no feature',
      severity: 'error',
      from: { path: CONTRACT },
      to: { path: `^node/(?!(${TOOLKITS})/)`, dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'features-meet-at-their-index',
      comment: 'import another feature from its index.ts, and add the name there if it is missing',
      severity: 'error',
      from: { path: '^node/([^/]+/[^/]+)/', pathNot: ASSEMBLIES },
      to: { path: `^node/(?!($1|${TOOLKITS})/)[^/]+/[^/]+/`, pathNot: '^node/[^/]+/[^/]+/index\\.ts$' },
    },
    never('protocols-look-down', '^protocols/', '^(node|bootstrap|wasm|test)/', 'protocols know no node'),
    never(
      'protocols-are-independent',
      '^protocols/([^/]+)/',
      '^protocols/(?!shared/|$1/)[^/]+/',
      'only shared/ is shared',
    ),
    never(
      'consensus-through-ports',
      '^consensus/',
      '^(node|bootstrap|protocols/(?!shared/)|test)/',
      'drivers get ports',
    ),
    never('wasm-is-a-leaf', '^wasm/', '^(node|bootstrap|protocols|consensus|test)/', 'engines know nobody'),
    never('node-is-below-bootstrap', '^node/', '^(bootstrap|test)/', 'bootstrap uses the node as people do'),
    never(
      'no-tests-in-the-product',
      '^(node|protocols|consensus|wasm|bootstrap)/',
      '^test/',
      'test code stays in test/',
    ),
    {
      name: 'no-tools-in-the-product',
      comment: 'a production install has no development dependencies; the page is bundled with its own',
      severity: 'error',
      from: { path: '^(node|protocols|consensus|wasm)/', pathNot: '^node/app/page/browser/' },
      to: { dependencyTypes: ['npm-dev'], dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'all-resolve',
      comment: 'an import that leads nowhere',
      severity: 'error',
      from: {},
      to: { couldNotResolve: true },
    },
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: ['node_modules', '^wasm/modules/'] },
    exclude: { path: '^wasm/target/' },
    enhancedResolveOptions: {
      extensions: ['.ts', '.js', '.json'],
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default', 'types'],
    },
  },
}
