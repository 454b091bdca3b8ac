import { TIERS } from '../tiers.ts'

export interface Suite {
  name: string
  /** A line for the shell. A test that skips itself must make it fail. */
  command: string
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

const RUST = 'npm run build:wasm -- --install'
const FAULTS = 'curl strace mosquitto age swtpm swtpm-tools tpm2-tools openssl'
const PROVERS = 'spin z3 gcc libc6-dev'

/** Everything that must pass on a release. The quick suites come first. */
export const SUITES: Suite[] = [
  { name: 'frozen', command: 'node test/tools/check-frozen.ts' },
  { name: 'code', command: 'npm run check:code' },
  { name: 'quick', command: testTier('quick'), debian: FAULTS },
  { name: 'package', command: 'npm run check:package' },
  { name: 'docs', command: 'npm run docs' },
  { name: 'wasm', command: '.ci/check-rust' },
  { name: 'proofs', command: 'npm run prove', debian: PROVERS },
  { name: 'browser', command: testTier('browser'), debian: 'chromium' },
  {
    name: 'full',
    // The suite `package` runs the test of all verbs, on the installed program.
    command: `${testTier('full')} --ignore test/integration/app/verbs.test.ts`,
    needsRoot: true,
    debian: FAULTS,
  },
  { name: 'page', command: testTier('page'), debian: 'chromium nginx-light' },
  {
    name: 'interop',
    command: `${RUST} && npm run build:firmware -- --install && ${testTier('interop')}`,
    debian:
      'nginx-light prometheus prometheus-alertmanager chrony etcd-server etcd-client postgresql openssl openssh-client python3-venv tshark sox alsa-utils qemu-user qemu-system-arm libstdc++6-arm64-cross',
    conda: { go: 'go', ipfs: 'kubo', 'kube-apiserver': 'kubernetes-server' },
  },
  {
    name: 'models',
    command: testTier('models'),
    debian: 'espeak-ng',
    conda: { 'llama-server': 'llama.cpp' },
  },
  {
    name: 'internet',
    command: testTier('internet'),
    needsRoot: true,
    debian: 'iproute2 nftables conntrack gcc libc6-dev curl miniupnpd-nftables chromium firefox-esr unbound',
    conda: { go: 'go' },
  },
  {
    name: 'containers',
    command: `test/tools/with-docker ${testTier('e2e')}`,
    needsRoot: true,
    debian: 'iptables',
    conda: { 'docker-compose': 'docker-compose' },
  },
  {
    name: 'desktop',
    command: `npm run build:desktop && ${testTier('desktop')}`,
    needsRoot: true,
    debian:
      'build-essential pkg-config libwebkit2gtk-4.1-dev libayatana-appindicator3-dev at-spi2-core dbus dunst imagemagick iproute2 python3-dbus python3-gi trayer xdotool xdg-utils desktop-file-utils xvfb',
  },
  {
    name: 'windows',
    command: `npm run build:windows && ${testTier('windows')}`,
    needsRoot: true,
    debian: 'nsis mmdebstrap debian-archive-keyring iproute2',
  },
  {
    name: 'appliance',
    command: testTier('image'),
    needsRoot: true,
    debian:
      'mmdebstrap debian-archive-keyring qemu-system-x86 ovmf swtpm swtpm-tools socat mtools openssh-client iproute2 faketime',
  },
  { name: 'long', command: testTier('long'), needsRoot: true, debian: FAULTS },
]
