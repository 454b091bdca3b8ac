import { existsSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { WASM } from './engines.ts'
import { ask, BuildError, main, pinnedRust, run, rust } from './run.ts'

const FIRMWARE = join(WASM, '../bootstrap/firmware')
const TARGET = 'thumbv7em-none-eabihf'
const PT_LOAD = 1
const RAM_START = 0x2000_0000

await main('build:firmware', async () => {
  const fromSource = await libraryFlags()
  const environment = fromSource.length === 0 ? {} : { RUSTC_BOOTSTRAP: '1' }
  await rust('cargo', ['build', '--quiet', '--release', '--locked', ...fromSource], environment, FIRMWARE)
  const file = join(FIRMWARE, 'target', TARGET, 'release', 'kairos-firmware')
  const { flash, ram } = sizesOf(readFileSync(file))
  process.stdout.write(`${relative('', file)}: ${flash} bytes of flash, ${ram} bytes of RAM besides the stack\n`)
})

/** @returns cargo's flags to build the standard library from its source, if Rust has no compiled one for the target */
async function libraryFlags(): Promise<string[]> {
  const release = pinnedRust()
  const root = ask('rustc', ['--print', 'sysroot'])
  if (root === undefined)
    throw new BuildError(`Rust ${release} is missing; \`npm run build:wasm -- --tools\` says how to install it`)
  if (existsSync(join(root, 'lib/rustlib', TARGET))) return []
  const addSource = ['component', 'add', '--toolchain', release, 'rust-src']
  const hasSource = (): boolean => existsSync(join(root, 'lib/rustlib/src/rust/library'))
  if (!hasSource() && process.argv.includes('--install')) await run('rustup', addSource)
  if (hasSource()) return ['-Zbuild-std=core,alloc']
  throw new BuildError(
    `Rust has no library for ${TARGET}; run \`rustup target add --toolchain ${release} ${TARGET}\`, or add --install to build it from source`,
  )
}

/** Adds up the loaded segments of a 32-bit ELF file. */
function sizesOf(elf: Buffer): { flash: number; ram: number } {
  const sizes = { flash: 0, ram: 0 }
  for (let index = 0; index < elf.readUInt16LE(44); index++) {
    const field = (offset: number): number =>
      elf.readUInt32LE(elf.readUInt32LE(28) + index * elf.readUInt16LE(42) + offset)
    if (field(0) !== PT_LOAD) continue
    sizes.flash += field(16)
    if (field(8) >= RAM_START) sizes.ram += field(20)
  }
  return sizes
}
