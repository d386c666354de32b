/** The guardrails of all tenants, and their violations. */
import { clockTime, count } from './format.ts';
import type { LiveState } from './live.ts';
import { PlainTable } from './table.tsx';
import { Card } from './card.tsx';

export function GuardrailsCard({ liveState }: { readonly liveState: LiveState }) {
  const guardrails = liveState.answers['v1/guardrails']?.guardrails;
  if (guardrails === undefined) return null;
  const rows = guardrails.map(({ tenant, namespace, rule, value, mode, met }) => [
    namespace === null ? tenant : `${tenant}/${namespace}`,
    rule,
    value,
    mode,
    met === null
      ? 'none'
      : `${count(met.count)}, last at ${clockTime(met.lastMs)} from ${met.example.client}`,
  ]);
  return (
    <Card title="Guardrails">
      {rows.length === 0 ? (
        <p class="quiet">None are set. See cachectl tenant guardrail set.</p>
      ) : (
        <PlainTable titles={['Applies to', 'Rule', 'Value', 'Mode', 'Violations']} {...{ rows }} />
      )}
    </Card>
  );
}
