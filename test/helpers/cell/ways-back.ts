const STILL_RUN = /still run, so a \w+ here would split it: desk/

/**
 * Every way to a new generation, as it is typed on the full node `laptop` of a cell that `desk` leads. `besideLiving` is
 * the answer while `desk` runs. Only `--stolen` has none, because it revokes the living member for good.
 */
export const WAYS_BACK = [
  { words: 'restore FILE', isEmpty: true, besideLiving: STILL_RUN },
  { words: 'restore FILE', isEmpty: false, besideLiving: STILL_RUN },
  { words: 'cell recover', isEmpty: false, besideLiving: STILL_RUN },
  { words: 'cell recover --rm desk', isEmpty: false, besideLiving: STILL_RUN },
  { words: 'recover --backup FILE', isEmpty: true, besideLiving: STILL_RUN },
  { words: 'recover --backup FILE', isEmpty: false, besideLiving: /the cell works/ },
  { words: 'recover --lost desk', isEmpty: false, besideLiving: /desk is connected/ },
  { words: 'recover --keep laptop', isEmpty: false, besideLiving: /nothing to recover/i },
  { words: 'recover --new-key', isEmpty: false, besideLiving: /The cell works/ },
  { words: 'recover --stolen desk', isEmpty: false, besideLiving: undefined },
].map((way) => ({ ...way, title: `${way.words}${way.isEmpty ? ' in an empty directory' : ''}` }))
