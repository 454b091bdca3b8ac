import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ENGINES, TARGET, type Need } from './engines.ts'
import { installTool, toolFolder } from './npm-tool.ts'
import { ask, BuildError, bundledProtoc, pinnedRust, run } from './run.ts'

const HOW_TO_GET: Record<Need, string> = {
  protoc: 'install the Protocol Buffers compiler (Debian: apt install protobuf-compiler; macOS: brew install protobuf)',
}

const BINARYEN_PINS = join(import.meta.dirname, 'binaryen')

function installArguments(): string[] {
  const parts = ['--profile', 'minimal', '--component', 'clippy,rustfmt', '--target', TARGET]
  return ['toolchain', 'install', pinnedRust(), '--no-self-update', ...parts]
}

/** Installs the pinned Rust, unless it is there with its WebAssembly target. @throws {BuildError} */
export async function installRust(): Promise<void> {
  const missing = missingCheckTools()
  if (missing.length === 0) return
  if (ask('rustup', ['--version']) === undefined) requireTools(missing)
  await run('rustup', installArguments())
}

/** @throws {BuildError} with one line for each tool that is missing */
export function requireTools(missing: string[]): void {
  if (missing.length > 0) throw new BuildError(['tools are missing', ...new Set(missing)].join('\n  '))
}

/** @returns one line for each tool of the build that is missing, saying how to get it */
export function missingTools(): string[] {
  const rust = missingRust()
  return rust.length > 0 ? rust : missingNeeds()
}

/** @returns one line for each tool of the checks that is missing */
export function missingCheckTools(): string[] {
  const rust = missingRust()
  if (rust.some((line) => line.startsWith('Rust '))) return rust
  const absent = ['clippy', 'fmt'].filter((name) => ask('cargo', [name, '--version']) === undefined)
  const add = `rustup component add --toolchain ${pinnedRust()}`
  return [...rust, ...absent.map((name) => `${name}: ${add} ${name === 'fmt' ? 'rustfmt' : name}`)]
}

function missingNeeds(): string[] {
  const needs = new Set(ENGINES.flatMap(({ needs = [] }) => needs))
  const isAbsent = (need: Need) => bundledProtoc() === undefined && ask(need, ['--version'], process.env) === undefined
  return [...needs].filter(isAbsent).map((need) => `${need}: ${HOW_TO_GET[need]}`)
}

function missingRust(): string[] {
  const pinned = pinnedRust()
  const install = `rustup ${installArguments().join(' ')}`
  const found = ['cargo', 'rustc'].map((command) => ask(command, ['--version'])?.split(' ')[1])
  if (found.every((version) => version === undefined) && ask('rustup', ['--version']) === undefined) {
    return [`Rust ${pinned}: get rustup from https://rustup.rs, then ${install}`]
  }
  if (found.some((version) => version !== pinned)) return [`Rust ${pinned}: ${install}`]
  const library = ask('rustc', ['--print', 'target-libdir', '--target', TARGET])
  if (library !== undefined && existsSync(library)) return []
  return [`${TARGET}: rustup target add --toolchain ${pinned} ${TARGET}`]
}

/** @returns the exact version that is pinned: another one writes other bytes */
export function wantedBinaryen(): string {
  const file = readFileSync(join(BINARYEN_PINS, 'package.json'), 'utf8')
  return (JSON.parse(file) as { dependencies: { binaryen: string } }).dependencies.binaryen
}

/** Installs binaryen, unless it is there. @returns the folder of its package @throws {BuildError} */
export async function installBinaryen(): Promise<string> {
  return join(await installTool(BINARYEN_PINS), 'node_modules/binaryen')
}

/** @returns the path of `wasm-opt`, a script for Node that is there after {@link installBinaryen} */
export function wasmOpt(): string {
  return join(toolFolder(BINARYEN_PINS), 'node_modules/binaryen/bin/wasm-opt')
}
