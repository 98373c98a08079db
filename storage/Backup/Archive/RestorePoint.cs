namespace DEngine;

#pragma warning disable RS0030 // These dates come from the log or from a caller. No clock is read.

/// <summary>Chooses a state in an archive. With nothing set, it is the last one that the archive has.</summary>
public sealed record RestorePoint
{
    /// <summary>The state after this revision.</summary>
    public long? Revision { get; init; }

    /// <summary>The state at this time, by the cluster's date. Set either this or <see cref="Revision"/>.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>The history in which to look, as a listing names it. It is needed where the archive has several clusters, or the point lies in several histories.</summary>
    public string? History { get; init; }
}

/// <summary>The archive cannot give exactly the state that was asked for. The message says why, and what it can give.</summary>
/// <param name="message">For people.</param>
/// <param name="nearest">The nearest point that can be restored; null: the archive has none, or several fit equally well.</param>
public sealed class RestorePointException(string message, RestorePoint? nearest = null) : Exception(message)
{
    /// <summary>The nearest point that can be restored; null: the archive has none, or several fit equally well.</summary>
    public RestorePoint? Nearest => nearest;
}
