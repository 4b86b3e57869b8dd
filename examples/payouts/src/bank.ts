import { httpFailure, type StepContext } from 'lanekeeper';

export async function post(path: string, body: object, { idempotencyKey, signal }: StepContext) {
  const response = await fetch(`${process.env['BANK_URL']}/${path}`, {
    method: 'POST',
    headers: { 'idempotency-key': idempotencyKey },
    body: JSON.stringify(body),
    signal,
  });
  if (!response.ok) throw httpFailure(response);
  return (await response.json()) as { id: string };
}
