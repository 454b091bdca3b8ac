export const MUTANTS = {}
