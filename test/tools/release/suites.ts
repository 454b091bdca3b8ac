export interface Suite {
  name: string
  /** A line for the shell. A test that skips itself must make it fail. */
  command: string
  /** The folders of `test/` whose tests it runs. */
  folders?: string[]
  needsRoot?: true
  /** Debian's packages. */
  debian?: string
  /** Programs that Debian lacks or has in too old a version, each with its package in conda-forge. */
  conda?: Record<string, string>
}

const mocha = (suite: string): string => `npm test -- ${suite} --forbid-pending`
const RUST = 'npm run build:wasm -- --install'
const FAULTS = 'curl strace mosquitto age swtpm swtpm-tools tpm2-tools openssl'
const PROVERS = 'spin z3 gcc libc6-dev'

/** Everything that must pass on a release. The quick suites come first. */
export const SUITES: Suite[] = [
  { name: 'frozen', command: 'node test/tools/check-frozen.ts' },
  { name: 'code', command: 'npm run check:code' },
  { name: 'quick', command: 'npm test', folders: ['unit', 'property'], debian: FAULTS },
  { name: 'package', command: 'npm run check:package' },
  { name: 'docs', command: 'npm run docs' },
  { name: 'wasm', command: `${RUST} && npm run build:wasm -- --check && npm run check:wasm` },
  { name: 'proofs', command: 'npm run prove', debian: PROVERS },
  { name: 'browser', command: mocha('browser'), folders: ['browser'], debian: 'chromium' },
  {
    name: 'full',
    command: 'npm run test:full',
    folders: ['integration', 'faults', 'alone'],
    needsRoot: true,
    debian: FAULTS,
  },
  { name: 'page', command: mocha('page'), folders: ['page'], debian: 'chromium nginx-light' },
  {
    name: 'interop',
    command: `${RUST} && npm run build:firmware -- --install && ${mocha('interop')}`,
    folders: ['interop'],
    debian:
      'nginx-light prometheus prometheus-alertmanager chrony etcd-server etcd-client postgresql openssl openssh-client python3-venv qemu-user qemu-system-arm libstdc++6-arm64-cross',
    conda: { go: 'go', ipfs: 'kubo', 'kube-apiserver': 'kubernetes-server' },
  },
  {
    name: 'models',
    command: mocha('models'),
    folders: ['models'],
    debian: 'espeak-ng',
    conda: { 'llama-server': 'llama.cpp' },
  },
  {
    name: 'internet',
    command: mocha('internet'),
    folders: ['internet'],
    needsRoot: true,
    debian: 'iproute2 nftables conntrack gcc libc6-dev curl miniupnpd-nftables chromium firefox-esr unbound',
    conda: { go: 'go' },
  },
  {
    name: 'containers',
    command: `test/tools/with-docker ${mocha('e2e')}`,
    folders: ['e2e'],
    needsRoot: true,
    debian: 'iptables',
    conda: { 'docker-compose': 'docker-compose' },
  },
  {
    name: 'desktop',
    command: `npm run build:desktop && ${mocha('desktop')}`,
    folders: ['desktop'],
    needsRoot: true,
    debian:
      'build-essential pkg-config libwebkit2gtk-4.1-dev libayatana-appindicator3-dev at-spi2-core dbus dunst imagemagick iproute2 python3-dbus python3-gi trayer xdotool xdg-utils desktop-file-utils xvfb',
  },
  {
    name: 'windows',
    command: `npm run build:windows && ${mocha('windows')}`,
    folders: ['windows'],
    needsRoot: true,
    debian: 'nsis mmdebstrap debian-archive-keyring iproute2',
  },
  {
    name: 'appliance',
    command: mocha('image'),
    folders: ['image'],
    needsRoot: true,
    debian:
      'mmdebstrap debian-archive-keyring qemu-system-x86 ovmf swtpm swtpm-tools socat mtools openssh-client iproute2 faketime',
  },
  { name: 'long', command: mocha('long'), folders: ['long'], needsRoot: true, debian: `${FAULTS} ${PROVERS}` },
]
