/** An adapter that keeps nothing. Unlike `storage: 'memory'`, it also works with the releases that are compared. */
export const noStorage = {
  durable: false,
  open: async () => ({ values: new Map(), checkpoint: undefined, records: [] }),
  commit: async () => {},
  close: async () => {},
}
