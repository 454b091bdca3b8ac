// What other features may import from this one.
export { addArchives, addFiles, refuseOptions } from './uploads.ts'
export { asKuboAdds, refuseIfRecursive, removedMode } from './pins.ts'
export { layoutParams } from './routes.ts'
