// This file repeats what the shorter tiers do once.
process.env['BLOCK_KILLS'] ??= '200'
process.env['BLOCK_POWER_CUTS'] ??= '100'
await import('../integration/files/content/block-store.test.ts')
