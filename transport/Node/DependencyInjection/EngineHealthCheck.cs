using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace DEngine.DependencyInjection;

/// <summary>
/// Reports the node as healthy while it is ready (see <see cref="EmbeddedEngine.GetReadinessAsync(CancellationToken)"/>) and no leader service is hung. Reports
/// it as degraded while it is ready but the condition of a critical alert holds (see <see cref="Engine.CriticalAlerts"/>), a handler is stuck or paused, a
/// timer has failed, or the archive is late.
/// </summary>
internal sealed class EngineHealthCheck(EngineHost host) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) => host.IsStarted
        ? await CheckAsync(host.Engine, context.Registration.FailureStatus, cancellationToken).ConfigureAwait(false)
        : new HealthCheckResult(context.Registration.FailureStatus, "the engine has not been started");

    public static async Task<HealthCheckResult> CheckAsync(EmbeddedEngine engine, HealthStatus failureStatus, CancellationToken cancellationToken)
    {
        Readiness readiness = await engine.GetReadinessAsync(cancellationToken).ConfigureAwait(false);
        var data = new Dictionary<string, object>(StringComparer.Ordinal)
        {
            ["node_id"] = engine.NodeId,
            ["term"] = engine.Metrics.Term,
            ["commit_index"] = engine.Metrics.CommitIndex,
            ["applied_index"] = engine.Metrics.AppliedIndex,
        };
        if (engine.Parts.Tenures.Services.Hung is { } hung) return new HealthCheckResult(failureStatus, LeaderRuns.ProblemOfHung(hung), null, data);
        if (engine.Metrics.BackupAge is { } age) data["backup_age_seconds"] = (long)age.TotalSeconds;
        string[] problems =
        [
            .. engine.Parts.Handlers.Problems.Append(engine.Parts.Backups.Archive?.Problem).OfType<string>(),
            .. engine.Parts.Alerts.Evaluate().Select(static alert => alert.Message),
        ];
        if (readiness.IsReady && problems.Length > 0)
        {
            // The node is not reported as unhealthy, because the store keeps working, and an orchestrator would restart every node without effect.
            IReadOnlyList<StateMachineStatus> machines = await engine.GetStateMachinesAsync(cancellationToken).ConfigureAwait(false);
            return HealthCheckResult.Degraded(string.Join(' ', machines.Select(machine => machine.Problem).OfType<string>().Concat(problems)), data: data);
        }

        return readiness.IsReady
            ? HealthCheckResult.Healthy($"node {readiness.Leader.NodeId} is the leader in term {readiness.Leader.Term}", data)
            : new HealthCheckResult(failureStatus, readiness.Reason, null, data);
    }
}
