/** All metrics with their descriptions, used by prometheus.ts and docs/reference/metrics.md. Data only. */

export interface Family {
  /** Without `_total`, which the library adds. */
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary'
  readonly help: string
  readonly labels: readonly string[]
}

const familyOf =
  (type: Family['type']) =>
  (name: string, help: string, labels: readonly string[] = []): Family => ({ name, type, help, labels })
const counter = familyOf('counter')
const gauge = familyOf('gauge')

const STAGE = ['plan', 'sequence', 'stage', 'agent', 'op']

export const families = {
  info: gauge('paceline_node_info', 'Always 1. The labels describe this node', [
    'run',
    'peer',
    'peer_id',
    'version',
    'runtime',
  ]),
  peers: gauge('paceline_peers', 'Peers of the run that this node knows, including itself', ['role', 'connected']),
  isLeader: gauge('paceline_is_leader', '1 while this node is the leader'),
  leader: gauge('paceline_leader', 'Always 1. The label is the current leader, as this node sees it', ['leader']),
  term: gauge('paceline_term', 'Number of the latest election'),
  leadersElected: counter('paceline_leaders_elected', 'Elections that this node has seen'),
  leadersLost: counter('paceline_leaders_lost', 'How often this node lost its leader'),
  rejected: counter('paceline_messages_rejected', 'Messages that were ignored, by reason', ['reason']),
  clockOffset: gauge(
    'paceline_clock_offset_seconds',
    "The leader's clock minus this node's; absent until it is measured",
  ),
  roundTrip: gauge('paceline_round_trip_seconds', 'Network round trip to the leader, as used for the clock offset'),
  plan: gauge('paceline_plan', 'Number of the latest plan submitted under this run ID, starting at 1'),
  planRunning: gauge('paceline_plan_running', '1 while this node takes part in a plan'),
  planSequence: gauge('paceline_plan_sequence', 'Number of the running stage, starting at 1; 0 before the first'),
  planStages: gauge('paceline_plan_stages', 'Number of stages in the plan'),
  plans: counter('paceline_plans_finished', 'Plans that ended on this node, by status', ['status']),
  barriers: counter(
    'paceline_barriers',
    'Barriers that ended on this node: released, unilateral (without a quorum) or aborted',
    ['outcome'],
  ),
  waits: familyOf('histogram')('paceline_barrier_wait_seconds', 'How long this node waited for others at barriers'),
  agentState: gauge(
    'paceline_agent_state',
    'Always 1. The state label is working, ready, failed, excluded, dead, or finished once the plan has ended. The leader exports this metric for dead agents',
    ['agent', 'state'],
  ),
  agentDone: gauge(
    'paceline_agent_stage_done_ratio',
    'Fraction of the running stage that is done; absent while unknown',
    ['agent'],
  ),
  agentOps: counter('paceline_operations', 'Operations in all stages', ['agent']),
  agentBytes: counter('paceline_bytes', 'Bytes transferred in all stages', ['agent']),
  agentErrors: counter('paceline_errors', 'Failed operations in all stages', ['agent']),
  agentOpsRate: gauge('paceline_operations_per_second', 'Current rate of operations in the running stage', ['agent']),
  agentBytesRate: gauge('paceline_bytes_per_second', 'Current rate of bytes in the running stage', ['agent']),
  agentP99: gauge('paceline_latency_p99_seconds', 'Current 99th percentile of the latency in the running stage', [
    'agent',
  ]),
  latency: familyOf('histogram')(
    'paceline_latency_seconds',
    'Latency of the operations after the warm-up that succeeded, or got no response',
    ['plan', 'sequence', 'stage', 'op'],
  ),
  stageLatency: familyOf('summary')(
    'paceline_stage_latency_seconds',
    'Latency in the finished stages of the latest plan; quantiles 0.5, 0.9, 0.95, 0.99, 0.999, 1',
    STAGE,
  ),
  stageBytes: gauge('paceline_stage_bytes', 'Bytes transferred in the finished stages of the latest plan', STAGE),
  stageErrors: gauge('paceline_stage_errors', 'Failed operations in the finished stages of the latest plan', STAGE),
  stageSeconds: gauge(
    'paceline_stage_duration_seconds',
    'Run time of the finished stages of the latest plan, without waits at barriers',
    ['plan', 'sequence', 'stage', 'agent'],
  ),
  answer: gauge(
    'paceline_answer',
    "The latest plan's results by stage and metric, combined over all agents. Every node exports the same values",
    ['plan', 'stage', 'metric', 'op', 'unit'],
  ),
  verdict: gauge(
    'paceline_verdict',
    "Always 1. The verdict label has the latest plan's verdict, or the value unfinished while the plan runs",
    ['plan', 'verdict'],
  ),
  cpu: counter('process_cpu_seconds', 'CPU time of this process, including its load threads'),
  memory: gauge('process_resident_memory_bytes', 'Resident memory of this process'),
  started: gauge('process_start_time_seconds', 'When this process started, seconds since 1970'),
}

export type FamilyKey = keyof typeof families
