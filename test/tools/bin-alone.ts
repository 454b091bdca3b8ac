#!/usr/bin/env node
// The command `kairos` with only the extras that `TEST_EXTRAS` lists.
await import('./load-features.ts')
await import('../../node/main.ts')
