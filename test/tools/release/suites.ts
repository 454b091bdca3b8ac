import { basename } from 'node:path'
import { MUTANTS } from '../../simulation/world/mutants.ts'
import { dealOut } from '../runner/stories.ts'
import { filesOf, findPlace, TIERS } from '../tiers.ts'

/** What passes or fails by itself: a test file, a story or a whole suite. */
export interface Part {
  /** For a file or a story, this is its line in the test runner's list of passes. */
  name: string
  /** Its tests and scripts. Whatever they name in `test/` and among the documents is an input too. */
  files: string[]
  /** In place of the whole program, only these files and folders are inputs, beside the version and the lock file. */
  only?: string[]
}

export interface Suite {
  name: string
  /** A line for the shell. A test that skips itself must make it fail. */
  command: string
  /** By default the suite is one part, which reads no document. */
  parts?: () => Part[]
  /** It reads the sources of other tests, so that a change of any test voids its passes. */
  readsAllTests?: true
  /** Each of its parts depends on the core and on the extras that it needs, and not on the whole program. */
  tracksExtras?: true
  needsRoot?: true
  /** Debian's packages. */
  debian?: string
  /** Programs that Debian lacks or has in too old a version, each with its package in conda-forge. */
  conda?: Record<string, string>
}

function testTier(name: string): string {
  if (!Object.hasOwn(TIERS, name)) throw new Error(`test/tools/tiers.ts has no tier ${name}`)
  return `npm test -- ${name}`
}

/** Makes a part of each test file or story of a tier, except those of the ignored files. */
function partsOf(tier: string, ...ignored: string[]): () => Part[] {
  return () =>
    filesOf(tier)
      .filter((file) => !ignored.includes(file))
      .flatMap((file) => {
        const simulator = findPlace(file).mode === 'simulated' ? ['test/simulation/system/mocha.ts'] : []
        // The runner starts the simulator and the tier's setup, so no test names them.
        const files = [file, ...simulator, ...(TIERS[tier]!.setup ?? [])]
        return dealOut(file).map((name) => ({ name, files: [name, ...files] }))
      })
}

/** A suite of packaging takes the program as it is, so it runs once for a version unless its own files change. */
function packagingOf(tier: string, ...places: string[]): () => Part[] {
  const { folders, launcher } = TIERS[tier]!
  const only = [...places, ...Object.keys(folders).map((name) => `test/${name}`), ...(launcher ? [launcher] : [])]
  return () => filesOf(tier).map((name) => ({ name, files: [name], only }))
}

/** A planted fault tests the simulator's checks, so it depends on the simulator and on the files that it changes. */
function listPlantedFaults(): Part[] {
  return dealOut(PLANTED).map((name) => ({
    name,
    files: [name, PLANTED],
    only: [...SIMULATOR, ...MUTANTS[basename(name, '.story')]!.changes.map(([file]) => file)],
  }))
}

const script =
  (name: string, ...files: string[]) =>
  (): Part[] => [{ name, files }]

const PLANTED = 'test/long/world-mutants.test.ts'
const REAL_RELEASE = 'test/long/extras/update-built.test.ts'
const SIMULATOR = ['test/simulation', 'test/world/story-files.ts']
const RELEASES = ['bootstrap/build', 'bootstrap/release']
const CONTAINERS = [
  '.dockerignore',
  'docker-compose.yml',
  'bootstrap/Dockerfile',
  'bootstrap/base-image',
  'bootstrap/local-mesh',
  'bootstrap/monitoring',
  'bootstrap/one-node',
  'bootstrap/ready.js',
  'bootstrap/systemd',
  'node/base/system/services',
]
const VERBS = 'test/integration/app/verbs.test.ts'
const RUST = 'npm run build:wasm -- --install'
const FAULTS = 'curl strace mosquitto age swtpm swtpm-tools tpm2-tools openssl lsof nodejs procps python3'
const PROVERS = 'spin z3 gcc libc6-dev'

/** The tests of the program, which `check:release` runs. The quick suites come first. */
export const SUITES: Suite[] = [
  { name: 'frozen', command: 'node test/tools/check-frozen.ts', parts: script('frozen', 'test/tools/check-frozen.ts') },
  { name: 'code', command: 'npm run check:code', readsAllTests: true },
  { name: 'quick', command: testTier('quick'), parts: partsOf('quick'), readsAllTests: true, debian: FAULTS },
  { name: 'docs', command: 'npm run docs' },
  {
    name: 'proofs',
    command: 'npm run prove',
    parts: script('proofs', 'test/tools/prove.ts'),
    tracksExtras: true,
    debian: PROVERS,
  },
  { name: 'browser', command: testTier('browser'), parts: partsOf('browser'), debian: 'chromium' },
  {
    name: 'full',
    command: testTier('full'),
    parts: partsOf('full'),
    tracksExtras: true,
    needsRoot: true,
    debian: FAULTS,
  },
  {
    name: 'page',
    command: testTier('page'),
    parts: partsOf('page'),
    tracksExtras: true,
    debian: 'chromium firefox-esr nginx-light',
  },
  {
    name: 'interop',
    command: `${RUST} && npm run build:firmware -- --install && ${testTier('interop')}`,
    parts: partsOf('interop'),
    tracksExtras: true,
    debian:
      'nginx-light prometheus prometheus-alertmanager chrony etcd-server etcd-client postgresql openssl openssh-client python3-venv tshark sox alsa-utils qemu-user qemu-system-arm libatomic1-arm64-cross libstdc++6-arm64-cross',
    conda: { go: 'go', ipfs: 'kubo', 'kube-apiserver': 'kubernetes-server' },
  },
  {
    name: 'internet',
    command: testTier('internet'),
    parts: partsOf('internet'),
    tracksExtras: true,
    needsRoot: true,
    debian: 'iproute2 nftables conntrack gcc libc6-dev curl miniupnpd-nftables chromium firefox-esr unbound',
    conda: { go: 'go' },
  },
  {
    name: 'long',
    command: `${testTier('long')} --ignore ${PLANTED} --ignore ${REAL_RELEASE}`,
    parts: partsOf('long', PLANTED, REAL_RELEASE),
    tracksExtras: true,
    needsRoot: true,
    debian: FAULTS,
  },
  { name: 'planted', command: `npm test -- ${PLANTED}`, parts: listPlantedFaults },
]

/** The searches of seeds and the builds of packages, which `check:extended` runs. */
export const EXTENDED_SUITES: Suite[] = [
  {
    name: 'searches',
    command: testTier('searches'),
    parts: partsOf('searches'),
    tracksExtras: true,
    needsRoot: true,
    debian: FAULTS,
  },
  { name: 'package', command: 'npm run check:package', parts: script('package', 'test/tools/check-package.ts', VERBS) },
  { name: 'update', command: `npm test -- ${REAL_RELEASE}`, parts: script('update', REAL_RELEASE) },
  { name: 'wasm', command: '.ci/check-rust' },
  {
    name: 'models',
    command: testTier('models'),
    parts: packagingOf('models', 'node/extras/compute/models'),
    debian: 'espeak-ng',
    conda: { 'llama-server': 'llama.cpp' },
  },
  {
    name: 'containers',
    command: `test/tools/with-docker ${testTier('e2e')}`,
    parts: packagingOf(
      'e2e',
      ...CONTAINERS,
      'bootstrap/build',
      'test/tools/with-docker',
      'test/tools/on-demand/testcontainers',
    ),
    needsRoot: true,
    debian: 'iptables mmdebstrap debian-archive-keyring',
    conda: { 'docker-compose': 'docker-compose' },
  },
  {
    name: 'desktop',
    command: `npm run build:desktop && ${testTier('desktop')}`,
    parts: packagingOf('desktop', 'bootstrap/desktop', ...RELEASES),
    needsRoot: true,
    debian:
      'build-essential pkg-config libwebkit2gtk-4.1-dev libayatana-appindicator3-dev at-spi2-core dbus dunst imagemagick iproute2 python3-dbus python3-gi trayer xdotool xdg-utils desktop-file-utils xvfb',
  },
  {
    name: 'windows',
    command: `npm run build:windows && ${testTier('windows')}`,
    parts: packagingOf('windows', 'bootstrap/desktop', 'node/base/system', ...RELEASES),
    needsRoot: true,
    debian: 'nsis mmdebstrap debian-archive-keyring iproute2',
  },
  {
    name: 'appliance',
    command: testTier('image'),
    parts: packagingOf('image', 'bootstrap/appliance', 'bootstrap/systemd', ...RELEASES),
    needsRoot: true,
    debian:
      'mmdebstrap debian-archive-keyring qemu-system-x86 ovmf swtpm swtpm-tools socat mtools openssh-client iproute2 faketime',
  },
]
