import { getCoord } from '../../../lib/coord.js'

export async function POST(request) {
  const mail = await request.json()
  const job = await (await getCoord()).jobs('mails').submit(mail)
  return Response.json({ id: job.id })
}
