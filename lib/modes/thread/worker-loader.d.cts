/** Returns the self-contained program of a member's thread. scripts/build.ts generates the module. */
declare function loadWorkerSource(): string
export = loadWorkerSource
