using DEngine.Extensions;
using DEngine.Protocol.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace DEngine.DependencyInjection;

/// <summary>
/// Reports healthy while a majority confirms a read and no leader service is hung. It reads no key, so it needs valid credentials but no permissions.
/// </summary>
internal sealed class ClientHealthCheck(IKeyValueClient client, Elections? elections) : IHealthCheck
{
    /// <summary>The timeout of the check, because the client's own timeout may be infinite.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(6);

    public static ClientHealthCheck For(IServiceProvider provider) => new(provider.GetStore(), provider.GetService<Elections>());

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        await FindProblemAsync(cancellationToken).ConfigureAwait(false) is { } problem
            ? new HealthCheckResult(context.Registration.FailureStatus, problem)
            : HealthCheckResult.Healthy("the cluster is available");

    /// <returns>A description of the problem, or null if there is none.</returns>
    public async Task<string?> FindProblemAsync(CancellationToken cancellationToken)
    {
        if (elections?.Hung is { } hung) return LeaderRuns.ProblemOfHung(hung);
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeoutSource.CancelAfter(CheckTimeout);
        try
        {
            await client.CommitAsync(Txn.If(), ReadConsistency.Linearizable, timeoutSource.Token).ConfigureAwait(false);
            return null;
        }
        catch (DEngineException error)
        {
            // A cluster that does not support transactions yet has still responded.
            return error.Code == ErrorCodes.UpgradeRequired ? null : error.Message;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"The cluster did not complete a linearizable read within {CheckTimeout.TotalSeconds} s.";
        }
    }
}
