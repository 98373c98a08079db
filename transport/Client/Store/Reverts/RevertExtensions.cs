namespace DEngine;

/// <summary>Puts keys back as they were, from the store's history, while the cluster serves.</summary>
public static class RevertExtensions
{
    /// <summary>Compares a range with what it was at a revision. Nothing changes until <see cref="RevertPlan.ApplyAsync"/>.</summary>
    /// <exception cref="RevisionCompactedException">The store no longer keeps the revision. An archive may have it.</exception>
    /// <exception cref="DEngineException">The keys could not be read; trying again is always safe.</exception>
    /// <exception cref="IOException">The temporary file of a large plan cannot be written.</exception>
    public static Task<RevertPlan> PlanRevertAsync(this IKeyValueClient client, KeyRange keys, long revision, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentOutOfRangeException.ThrowIfLessThan(revision, 1);
        return RevertPlan.MakeAsync(client, keys, revision, client.ScanAllAsync(keys, RevertPlan.Pages with { Revision = revision }, cancellationToken), cancellationToken);
    }

    /// <summary>Compares a range with what it was at a time. Nothing changes until <see cref="RevertPlan.ApplyAsync"/>.</summary>
    /// <exception cref="TimeUnavailableException">The cluster cannot tell exactly which revision it had then.</exception>
    /// <exception cref="RevisionCompactedException">The store no longer keeps that revision. An archive may have it.</exception>
    /// <exception cref="DEngineException">The keys could not be read; trying again is always safe.</exception>
    /// <exception cref="IOException">The temporary file of a large plan cannot be written.</exception>
    public static async Task<RevertPlan> PlanRevertAsync(this IKeyValueClient client, KeyRange keys, DateTimeOffset time, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        long revision = await client.GetRevisionAtAsync(time, cancellationToken).ConfigureAwait(false);
        return await client.PlanRevertAsync(keys, revision, cancellationToken).ConfigureAwait(false);
    }
}
