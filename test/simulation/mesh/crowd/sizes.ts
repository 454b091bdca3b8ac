/** A site's cost grows with the validators, whose signatures it checks. `hundred` and `full` both have the most, 64. */
export const SIZES = {
  ten: { sites: 10, cells: 4, members: 1 },
  fewValidators: { sites: 100, cells: 4, members: 3 },
  hundred: { sites: 100, cells: 16, members: 4 },
  thousand: { sites: 1000, cells: 16, members: 5 },
  full: { sites: 10_000, cells: 64, members: 3 },
} as const
