/** The German texts of the palace. */
export const dePalace = {
  Palace: 'Palast',
  'Corridor of time': 'Gang der Zeit',
  'In the courtyard': 'Im Hof',
  'In this room': 'In diesem Raum',
  'This room is empty.': 'Dieser Raum ist leer.',
  'Add a folder or files, and they will stand here.': 'Ordner oder Dateien hinzufügen, die dann hier stehen.',
  'Hits: {0}': 'Treffer: {0}',
  'End the search': 'Die Suche beenden',
  'Show in Content': 'Unter Inhalte zeigen',
  'Show the hits in the palace': 'Die Treffer im Palast zeigen',
  'Building the palace…': 'Der Palast wird gebaut…',
  'Zoom in': 'Vergrößern',
  'Zoom out': 'Verkleinern',
  'This browser cannot draw in 3D. The list shows the same things.':
    'Dieser Browser kann nicht in 3D zeichnen. Die Liste zeigt dieselben Dinge.',
} as const
