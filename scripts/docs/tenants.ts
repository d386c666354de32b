import { GUARDRAIL_NAMES, GUARDRAILS } from '../../src/cluster/index.ts';

export function tenantsPage(): string {
  const rows = GUARDRAIL_NAMES.map((name) => {
    const { kind, effect } = GUARDRAILS[name];
    return `| \`${name}\` | ${kind.form.replaceAll('|', '\\|')} | ${effect} |`;
  });
  return `<!-- Made by \`npm run docs\` from src/cluster/guardrail.ts and scripts/docs/tenants.ts. -->

# Tenants that share a cluster

A tenant is whoever has keys, quotas and a secret of its own. Each connection belongs to one.

\`\`\`sh
cachectl tenant create shop --max-memory 64mb --max-qps 5000
cachectl tenant show shop
\`\`\`

## What one cannot do to another

- **Quotas** are for the whole cluster. Above them a request is answered \`-QUOTA\`, and its client waits. Each node has its part of the connections, and parts are set anew each second. So a burst of connections at one node can be refused while others have room.
- **Processor.** While clients of several tenants come to a node, they are served in turns: next is the tenant that has had the least time. The number of its connections, deep pipelines and costly scripts do not matter. One command is never interrupted.
- **Memory.** If a node is full, keys go of the tenant that is furthest above its share. With \`--max-memory\` that is its share; the rest is there for all others in equal parts.

## Guardrails

Rules for the requests and keys of a tenant, or of one of its namespaces:

\`\`\`sh
cachectl tenant guardrail set shop max-value-size=1mb max-ttl=7d --mode observe
cachectl tenant guardrail list shop
cachectl tenant guardrail set shop max-value-size --mode enforce
cachectl tenant guardrail set shop max-ttl=none
\`\`\`

| mode | requests that meet the rule |
|---|---|
| \`observe\` | are counted, with an example of who sent one, and an event |
| \`warn\` | the same, and \`status\` has a line |
| \`enforce\` | are refused with \`-GUARD\`, or changed, as the table says |

| rule | value | \`enforce\` |
|---|---|---|
${rows.join('\n')}

A rule of a namespace takes the place of its tenant's. Rules about TTLs are also for locks and rate limits: give those a namespace without them. \`max-expiring\`, \`max-scan\` and \`max-new-connections\` count at each node.

There is one event when a rule begins to be met, and one an hour while it goes on. \`cachectl_guardrail_hits_total\` counts all.

## Priorities

\`\`\`sh
cachectl tenant update shop --priority high
\`\`\`

If a node has more to do than it can, a tenant with the priority \`high\` gets four times the time of one with \`normal\`, and \`low\` a quarter. If its clients have to wait for a tenth of a second, tenants of a lower priority that ask for more than their part are answered \`-OVERLOADED\` for a second. Commands of operators, such as \`CLIENT LIST\` and \`CONFIG\`, are never refused.

## What each uses

\`\`\`sh
cachectl top --limit 3 --json
cachectl tenant usage
cachectl tenant usage --since 30d -o csv
\`\`\`

A bill has operations, processor time, memory in GB hours without replicas, and traffic. What a meta leader has not written down when it dies is lost: a minute at most, or five with more than 200 tenants. Days are kept for three months. If a node serves one tenant alone, all that it does is that one's; else its time is divided by what requests took.

## What memory would bring

Nodes estimate all the time what each tenant would hit with other memory and other policies:

\`\`\`sh
cachectl tenant show shop --curve
cachectl tenant advice
\`\`\`

The console has the same: open a tenant there.

The present hit rate is measured; the others are estimates from a sample of the keys. On recorded traffic they are 2 points off at most. A small tenant that is very busy has a small sample, and estimates may be further off: change memory in steps, and look again.
`;
}
