import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { LAST_RELEASE } from '../helpers/releases.ts'
import { getContainerRuntimeClient } from './testcontainers.ts'

/** What is ours among the containers, networks and volumes of an engine that others may use, too. */
export const LABELS = { 'mesh.kairos.e2e': 'true' }
export const TODAY = 'kairos-mesh:e2e'
export const RELEASED = `kairos-mesh:${LAST_RELEASE}`
/** Of the mesh that `docker-compose.yml` makes. */
export const PROJECT = 'kairos-e2e'
/** Of the nodes that `bootstrap/one-node` makes. */
export const LONE_PROJECTS = ['kairos-e2e-first', 'kairos-e2e-second']
const OURS = [
  Object.keys(LABELS)[0],
  ...[PROJECT, ...LONE_PROJECTS].map((name) => `com.docker.compose.project=${name}`),
]
const LOCAL_BASE = 'kairos-base'
const OFFICIAL_BASE = 'node:26-trixie-slim'

export const docker = (...args: string[]): string =>
  execFileSync('docker', args, { encoding: 'utf8', cwd: ROOT }).trim()
export const succeeds = (program: string, ...args: string[]): boolean => spawnSync(program, args).status === 0

/** The plugin of newer clients, or the program of older ones. */
export const findCompose = (): string[] =>
  succeeds('docker', 'compose', 'version') ? ['docker', 'compose'] : ['docker-compose']

/** @returns what the tests need and this machine lacks */
export function missing(): string[] {
  const needs: [what: string, isThere: () => boolean][] = [
    ['Linux, whose firewall cuts the containers off', () => process.platform === 'linux'],
    ['root, to enter their networks', () => process.getuid?.() === 0],
    ['nsenter (package util-linux)', () => succeeds('nsenter', '--version')],
    ['iptables', () => succeeds('iptables', '--version')],
    ['docker (package docker.io)', () => succeeds('docker', '--version')],
    ['a Docker engine that answers: start dockerd, see `docker info`', () => succeeds('docker', 'info')],
  ]
  return needs.filter(([, isThere]) => !isThere()).map(([what]) => what)
}

/** Removes what this or a killed run left. */
export function cleanUp(): void {
  const remove = (found: string, ...command: string[]): void => {
    if (found !== '') docker(...command, ...found.split('\n'))
  }
  for (const label of OURS) {
    const ours = ['-q', '--filter', `label=${label}`]
    remove(docker('ps', '-a', ...ours), 'rm', '-f', '-v')
    remove(docker('network', 'ls', ...ours), 'network', 'rm')
    remove(docker('volume', 'ls', ...ours), 'volume', 'rm')
  }
}

export function buildImage(): void {
  build(TODAY, ROOT)
}

/** Builds the image of the last release, unless an earlier run has done so. */
export function buildReleased(): void {
  if (succeeds('docker', 'image', 'inspect', RELEASED)) return
  const folder = mkdtempSync(join(tmpdir(), 'kairos-released-'))
  try {
    const archive = execFileSync('git', ['archive', LAST_RELEASE], { cwd: ROOT, maxBuffer: 2 ** 28 })
    execFileSync('tar', ['-x', '-C', folder], { input: archive })
    build(RELEASED, folder)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function build(tag: string, folder: string): void {
  const dockerfile = join(folder, 'bootstrap/Dockerfile')
  const args = ['build', '-q', '-f', dockerfile, '--build-arg', `BASE=${baseImage()}`, '-t', tag, folder]
  // The classic builder is there with every engine.
  execFileSync('docker', args, { env: { ...process.env, DOCKER_BUILDKIT: '0' }, stdio: ['ignore', 'ignore', 'pipe'] })
}

export function baseImage(): string {
  const known = [process.env['KAIROS_BASE'], LOCAL_BASE, OFFICIAL_BASE].filter((name) => name !== undefined)
  const there = known.find((name) => succeeds('docker', 'image', 'inspect', name))
  if (there !== undefined) return there
  if (succeeds('docker', 'pull', '-q', OFFICIAL_BASE)) return OFFICIAL_BASE
  execFileSync(join(ROOT, 'bootstrap/base-image'), [LOCAL_BASE], { stdio: 'inherit' })
  return LOCAL_BASE
}

/** A network or volume that `cleanUp` finds. */
export async function createNetwork(name: string): Promise<void> {
  const { container } = await getContainerRuntimeClient()
  await container.dockerode.createNetwork({ Name: name, Labels: LABELS, CheckDuplicate: true })
}

/** @param disk - what is mounted there, with the names of `mount`; else it lies where the engine keeps its data */
export async function createVolume(name: string, disk: Record<string, string> = {}): Promise<void> {
  const { container } = await getContainerRuntimeClient()
  await container.dockerode.createVolume({ Name: name, Labels: LABELS, DriverOpts: disk })
}
