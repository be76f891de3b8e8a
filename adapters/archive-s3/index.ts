/** Stores the archive in an S3-compatible bucket, through the application's own client. */
export { type S3Api, type S3Location, s3Archive } from './s3-archive.ts'
