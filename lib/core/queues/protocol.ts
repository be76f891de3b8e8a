/** The item names and limits that the `claim` operation shares with the queue recipe. They are part of the log format. */

// These limits bound the work of one entry.
/** The most children of a folder. A replica sorts them at the first claim, and keeps them sorted while claims follow. */
export const childrenMax = 250_000
/** The most claimed items. Finding the first free item compares that many names. */
const claimedMax = 10_000
/** The most items that a request lets others pass. */
export const passedMax = 1000

/** Whether the operation serves a queue of this size. */
export const isClaimable = (items: number, claimed: number): boolean => items <= childrenMax && claimed <= claimedMax

// At the end of its counter, ZooKeeper gives negative numbers to concurrent items.
/** The name of a delayed item that has become due. It captures the item's id. */
export const dueName: RegExp = /^(?:d|\d{9}-)-(\d{15}~(?:i|\d{9})~[\da-f]{32})--?\d{10,}$/
const putName = /^(?:i|\d{9})--?\d{10,}$/

/** Whether a child of `items` or `taken` is a queue item. Any other child belongs to the application. */
export const isItem = (name: string): boolean => putName.test(name) || dueName.test(name)

/** Returns the start of the name of a delayed item with this due time. */
export const duePrefixOf = (dueAt: number): string => String(dueAt).padStart(15, '0')
