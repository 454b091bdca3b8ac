import { rounds } from '../helpers/seeds.ts'

// This file repeats what the shorter tiers do once.
process.env['BLOCK_KILLS'] ??= String(rounds(15))
process.env['BLOCK_POWER_CUTS'] ??= String(rounds(8))
await import('../integration/files/content/block-store.test.ts')
