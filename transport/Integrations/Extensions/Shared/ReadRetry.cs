namespace DEngine.Extensions;

/// <summary>When a failed read or watch is worth repeating.</summary>
internal static class ReadRetry
{
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    public static bool MayHelp(Exception error) => error is NoLeaderException or NotReadyException or OverloadedException or RevisionCompactedException;
}
