/** Imports point one way (docs/internals/contributing.md, "Import directions"). */
const never = (name, from, to, comment) => ({
  name,
  comment,
  severity: 'error',
  from: { path: from },
  to: { path: to },
})

/** The groups of node/, from the lowest to the highest (docs/internals/architecture.md, "Groups"). */
const GROUPS = ['base', 'mesh', 'files', 'state', 'sensing', 'compute', 'ops', 'app']
/** The folders between a sensor and T, from the lowest to the highest (docs/internals/architecture.md, "The path of a report"). */
const LINE = ['phase', 'inputs', 'coherence', 'signals']
/** The files directly in node/ and the steps of the start assemble the program. */
const PROGRAM = '^node/([^/]+$|app/start/)'
/** These entry points pick the parts of features. If the indexes exported those parts, each would load its whole feature. */
const ASSEMBLIES = '^node/app/(start|library|page/browser)/'
/** The folders of the features in `CORE`, and what starts them (docs/internals/architecture.md, "The core"). */
const CORE = [
  'base/[^/]+',
  'mesh/(calls|cell|chain|clock|membership|network|shares)',
  'files/(content|names|pins|shared-content)',
  'sensing/(clocks|coherence|inputs|journal|phase|signals|witness)',
  'ops/(admin|query|status|tasks)',
  'app/start',
].join('|')

module.exports = {
  forbidden: [
    ...GROUPS.map((group, at) =>
      never(
        `${group}-imports-no-later-group`,
        `^node/${group}/`,
        `^node/(?!(${GROUPS.slice(0, at + 1).join('|')})/)[^/]+/`,
        'move the shared code to the earlier group, or let the later feature declare what it adds',
      ),
    ),
    never(
      'the-core-imports-nothing-optional',
      `^node/(${CORE})/`,
      `^node/(?!(${CORE})/)[^/]+/[^/]+/`,
      'name the service with optionalService, or let the optional feature declare what it adds',
    ),
    never(
      'every-folder-is-in-a-group',
      '^node/',
      `^node/(?!(${GROUPS.join('|')})/[^/]+/)[^/]+/`,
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
      from: { path: '^(node/[^/]+/[^/]+|(?:consensus|protocols|wasm|bootstrap)/[^/]+)/' },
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
      from: { path: '^node/([^/]+/[^/]+)/', pathNot: ASSEMBLIES },
      to: { path: `^node/(?!($1|base)/)[^/]+/[^/]+/`, pathNot: '^node/[^/]+/[^/]+/index\\.ts$' },
    },
    ...LINE.slice(0, -1).map((step, at) =>
      never(
        `${step}-imports-no-later-step`,
        `^node/sensing/${step}/`,
        `^node/sensing/(${LINE.slice(at + 1).join('|')})/`,
        'the way from a sensor to T is a line, so move the shared code to the earlier folder',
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
        pathNot: ['^node/app/page/browser/', '^node/compute/sandbox/esbuild\\.ts$'],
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
