import { spawnSync } from 'node:child_process'

/** The programs that the harness starts, each with its Debian package. */
const PROGRAMS = {
  ip: 'iproute2',
  nft: 'nftables',
  conntrack: 'conntrack',
  gcc: 'gcc libc6-dev',
  curl: 'curl',
  script: 'bsdutils',
  unshare: 'util-linux',
}

const succeeds = (script: string): boolean => spawnSync('sh', ['-c', script], { stdio: 'ignore' }).status === 0

/** @returns one sentence for each thing that this machine lacks to build a test network */
export function missingRequirements(): string[] {
  if (process.platform !== 'linux') return ['Network namespaces exist only on Linux.']
  const missing = Object.entries(PROGRAMS)
    .filter(([program]) => !succeeds(`command -v ${program}`))
    .map(([program, debian]) => `The program ${program} is not on the PATH (apt-get install ${debian}).`)
  if (process.getuid?.() !== 0) return ['Only root can create network namespaces; run this as root.', ...missing]
  if (missing.length > 0) return missing
  const name = `kairos-probe-${process.pid}`
  const nat = 'add table ip t; add chain ip t c { type nat hook postrouting priority 100; masquerade; }'
  const inside = `ip link add eth0 type veth peer name eth1 && ip link add br0 type bridge && nft "${nat}"`
  const works = succeeds(`ip netns add ${name} && ip netns exec ${name} sh -c '${inside}'`)
  succeeds(`ip netns delete ${name}`)
  return works ? [] : ['The kernel refuses network namespaces, bridges or NAT. A container must be privileged.']
}
