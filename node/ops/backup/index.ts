// What other features may import from this one.
export { backup } from './feature.ts'
export { Whereabouts } from './living.ts'
export { placesOf } from './places.ts'
export { runRestore } from './run-restore.ts'
export { chunksOfFile, verifyBackup } from './verify.ts'
export { commitRestore, stagedOf } from './commit.ts'
