import { connection } from 'next/server'
import { getCoord } from '../../../lib/coord.js'

export async function GET() {
  await connection() // keeps `next build` from running the rest
  const coord = await getCoord()
  return Response.json({ visits: await coord.counter('/visits').add(1), member: coord.member.id })
}
