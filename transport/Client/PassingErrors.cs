namespace DEngine;

/// <summary>The errors that may pass by themselves, so that the same request is worth sending again. A caller that needs more or fewer says why.</summary>
internal static class PassingErrors
{
    /// <summary>The usual pause before the next attempt.</summary>
    public static TimeSpan Pause { get; } = TimeSpan.FromMilliseconds(250);

    /// <summary>For a read or a watch. An embedded node that has stopped stays not ready, so a loop without another limit must check for that.</summary>
    public static bool OfRead(Exception error) => error is DEngineException refusal && OfRead(refusal.Code);

    /// <summary>The same, for the code of an answer over HTTP.</summary>
    public static bool OfRead(string? code) => code is ErrorCodes.NoLeader or ErrorCodes.NotReady or ErrorCodes.Overloaded;

    /// <summary>For a read whose next attempt begins at the present again, so that a compaction passes too.</summary>
    public static bool OfReadFromPresent(Exception error) => OfRead(error) || error is RevisionCompactedException;

    /// <summary>For a write that does no harm if it is applied twice.</summary>
    public static bool OfRepeatableWrite(Exception error) => OfRead(error) || error is UnknownOutcomeException;
}
