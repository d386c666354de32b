// The customers of the shop, and what they expect. Run it with:
//   npx cachectl sim run shop.yaml --entry server.js --setup checks.js --seeds 20
export const randomFaults = true;

const LINES = [
  { item: 'tea', count: 2 },
  { item: 'milk', count: 1 },
  { item: 'honey', count: 3 },
];

export async function drive({ urls, signal, sleep, invariant }) {
  let cookie = '';
  /** Asks any instance, as a load balancer would. Returns undefined if the request fails. */
  async function ask(path, body) {
    try {
      const response = await fetch(urls[Math.floor(Math.random() * urls.length)] + path, {
        method: body === undefined ? 'GET' : 'POST',
        headers: { cookie, 'content-type': 'application/json' },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(3000),
      });
      cookie = response.headers.get('set-cookie') ?? cookie;
      const text = await response.text();
      return response.ok ? JSON.parse(text || '{}') : undefined;
    } catch {
      return undefined;
    }
  }

  while (!(await ask('/login', { user: 'ada' }))) await sleep(100);
  const orders = [];
  while (!signal.aborted) {
    const placed = await ask('/orders', { lines: LINES });
    if (placed) orders.push(placed.id);
    await sleep(200);
  }

  // The faults are over, and the instances still run.
  const deadline = Date.now() + 30_000;
  for (const id of orders) {
    let order = await ask(`/orders/${id}`);
    while (!order?.mailed && Date.now() < deadline) {
      await sleep(250);
      order = await ask(`/orders/${id}`);
    }
    invariant(order?.mailed, `order:${id} was confirmed, but never mailed`);
    for (const { item, count } of LINES) {
      const stored = Number(order[item]);
      invariant(stored === count, `order:${id} has ${stored} ${item}, and ${count} were ordered`);
    }
  }
}
