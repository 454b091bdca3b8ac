/** Imports point one way (docs/internals/contributing.md, "Import directions"). */
const never = (name, from, to, comment) => ({
  name,
  comment,
  severity: 'error',
  from: { path: from },
  to: { path: to },
})

/**
 * The groups of node/, from the lowest to the highest (docs/internals/architecture.md, "Groups"). Each lists, in the same
 * order, those of its folders that other folders of the group import. So no two features can import each other.
 */
const SHARED = {
  base: [],
  mesh: ['network', 'membership', 'cell', 'time', 'calls', 'chain'],
  files: ['content', 'trees', 'pins', 'names', 'shared-content', 'hosting', 'ipfs', 'gateway', 'kubo'],
  state: ['schemas', 'tokens', 'kv'],
  sensing: ['phase', 'inputs', 'clocks', 'coherence', 'signals', 'readings'],
  records: ['journal'],
  compute: ['sandbox', 'models', 'learn', 'agents'],
  ops: ['status', 'admin', 'channels', 'prediction', 'watch', 'maintenance', 'backup'],
  app: ['rpc', 'practice', 'library'],
}
const GROUPS = Object.keys(SHARED)
/** The files directly in node/ and the steps of the start assemble the program. */
const PROGRAM = '^node/([^/]+$|app/start/)'
/** These entry points pick the parts of features. If the indexes exported those parts, each would load its whole feature. */
const ASSEMBLIES = '^node/(app/(start|library)|extras/app/page/browser)/'
/** A group has a folder in the core, or one in extras/, or both. The order of SHARED spans the two. */
const NODE = '^node/(?:extras/|(?!extras/))'
/** The table of features and the library's entry points put the core and the extras together. */
const MAY_USE_EXTRAS = '^node/(extras/|(features|index)\\.ts$|app/library/)'

module.exports = {
  forbidden: [
    ...GROUPS.map((group, at) =>
      never(
        `${group}-imports-no-later-group`,
        `${NODE}${group}/`,
        `${NODE}(?!(${GROUPS.slice(0, at + 1).join('|')})/)[^/]+/`,
        'move the shared code to the earlier group, or let the later feature declare what it adds',
      ),
    ),
    {
      name: 'only-the-program-imports-extras',
      comment: 'name the service with optionalService, or let the extra declare what it adds',
      severity: 'error',
      from: { path: '^node/', pathNot: MAY_USE_EXTRAS },
      to: { path: '^node/extras/' },
    },
    never(
      'every-folder-is-in-a-group',
      '^node/',
      `${NODE}(?!(${GROUPS.join('|')})/[^/]+/)[^/]+/`,
      'put the file into a folder of one of the groups',
    ),
    {
      name: 'no-feature-imports-the-program',
      comment: 'read the declarations of all features from base/host/catalog.ts, and services from the context',
      severity: 'error',
      from: { path: '^node/', pathNot: PROGRAM },
      to: { path: PROGRAM },
    },
    {
      name: 'no-circle-joins-two-folders',
      comment: 'types and lazy imports count too',
      severity: 'error',
      from: {
        path: '^(node/extras/[^/]+/[^/]+|node/(?!extras/)[^/]+/[^/]+|(?:consensus|protocols|wasm|bootstrap)/[^/]+)/',
      },
      to: { circular: true, pathNot: '^$1/' },
    },
    {
      name: 'no-cycles',
      comment: 'within a folder, only a type or a lazy import may close a circle',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only', 'dynamic-import'] } },
    },
    {
      name: 'features-meet-at-their-index',
      comment: 'import another feature from its index.ts, and add the name there if it is missing',
      severity: 'error',
      from: { path: `${NODE}([^/]+/[^/]+)/`, pathNot: ASSEMBLIES },
      to: { path: `${NODE}(?!($1|base)/)[^/]+/[^/]+/`, pathNot: `${NODE}[^/]+/[^/]+/index\\.ts$` },
    },
    ...GROUPS.slice(1).flatMap((group) =>
      [...SHARED[group], `(?!(?:${SHARED[group].join('|')}|start)/)[^/]+`].map((folder, at) =>
        never(
          'features-import-one-way',
          `${NODE}${group}/(${folder})/`,
          `${NODE}${group}/(?!(${['$1', ...SHARED[group].slice(0, at)].join('|')})/)[^/]+/`,
          'import only a folder that stands earlier in SHARED, or let the later feature declare what it adds',
        ),
      ),
    ),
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
      '^(node|bootstrap|protocols(?!/shared/)|test)/',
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
      from: {
        path: '^(node|protocols|consensus|wasm)/',
        // The packer prefers the native esbuild, an optional peer, and works without it.
        pathNot: ['^node/extras/app/page/browser/', '^node/extras/compute/sandbox/esbuild\\.ts$'],
      },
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
