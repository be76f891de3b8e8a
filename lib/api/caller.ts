/** Distinguishes the application's calls from the library's. */

/**
 * Who makes a call. The application's calls settle in order and obey `strictOrder`. The library's own calls, such as
 * those of recipes, tolerate repeated reads and may wait without a timeout.
 */
export type Caller = 'application' | 'library'
