namespace DEngine;

#pragma warning disable RS0030 // These dates come from the log or from a caller. No clock is read.

/// <summary>Selects the state to restore from an archive. If no property is set, it selects the latest state in the archive.</summary>
public sealed record RestorePoint
{
    /// <summary>Gets the revision to restore. The restored state includes the changes of this revision.</summary>
    public long? Revision { get; init; }

    /// <summary>Gets the point in time to restore, according to the cluster's clock. Set either this property or <see cref="Revision"/>, not both.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>
    /// Gets the ID of the lineage (the history of one cluster, from its creation, last restore or last accepted data loss) to search for this point.
    /// <c>dengine backup list</c> shows the IDs. It is required if the archive contains several clusters, or if the point exists in several lineages.
    /// </summary>
    public string? History { get; init; }
}

/// <summary>
/// The exception that is thrown when an archive cannot restore exactly the requested state. The message explains why, and what can be restored instead.
/// </summary>
/// <param name="message">The error message.</param>
/// <param name="nearest">The nearest point that can be restored, or null if the archive has none or several match equally well.</param>
public sealed class RestorePointException(string message, RestorePoint? nearest = null) : Exception(message)
{
    /// <summary>Gets the nearest point that can be restored, or null if the archive has none or several match equally well.</summary>
    public RestorePoint? Nearest => nearest;
}
