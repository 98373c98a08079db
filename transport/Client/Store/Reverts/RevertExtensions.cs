namespace DEngine;

/// <summary>Extension methods that revert keys to an earlier state from the store's history, while the cluster stays online.</summary>
public static class RevertExtensions
{
    /// <summary>Creates a plan that reverts a range to its state at a revision. Nothing changes until you call <see cref="RevertPlan.ApplyAsync"/>.</summary>
    /// <exception cref="RevisionCompactedException">The revision has been compacted. It may still be available in an archive.</exception>
    /// <exception cref="DEngineException">The keys could not be read. It is always safe to retry.</exception>
    /// <exception cref="IOException">The temporary file of a large plan cannot be written.</exception>
    public static Task<RevertPlan> PlanRevertAsync(this IKeyValueClient client, KeyRange keys, long revision, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentOutOfRangeException.ThrowIfLessThan(revision, 1);
        return RevertPlan.MakeAsync(client, keys, revision,
            client.ScanAllAsync(keys, RevertPlan.Pages with { Revision = revision }, cancellationToken), cancellationToken);
    }

    /// <summary>
    /// Creates a plan that reverts a range to its state at a point in time. Nothing changes until you call <see cref="RevertPlan.ApplyAsync"/>.
    /// </summary>
    /// <exception cref="TimeUnavailableException">The exact revision at that time cannot be determined.</exception>
    /// <exception cref="RevisionCompactedException">The revision at that time has been compacted. It may still be available in an archive.</exception>
    /// <exception cref="DEngineException">The keys could not be read. It is always safe to retry.</exception>
    /// <exception cref="IOException">The temporary file of a large plan cannot be written.</exception>
    public static async Task<RevertPlan> PlanRevertAsync(
        this IKeyValueClient client, KeyRange keys, DateTimeOffset time, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        long revision = await client.GetRevisionAtAsync(time, cancellationToken).ConfigureAwait(false);
        return await client.PlanRevertAsync(keys, revision, cancellationToken).ConfigureAwait(false);
    }
}
