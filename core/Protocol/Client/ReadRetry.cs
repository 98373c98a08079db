using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>Specifies what to do with a read after a node has responded to it.</summary>
internal enum ReadStep : byte
{
    /// <summary>The read may be served.</summary>
    Done = 0,

    /// <summary>Retry the read after a pause.</summary>
    Again = 1,

    /// <summary>The read has failed.</summary>
    Failed = 2,
}

/// <summary>Decides when a read is retried, with the same rule for in-process and remote clients. Reads change nothing, so any read may be retried.</summary>
internal static class ReadRetry
{
    /// <summary>Returns the next step for a read, given a node's response.</summary>
    /// <param name="status">The status that the node returned.</param>
    /// <param name="isElsewhere">Whether another node can be tried, in which case a node that is stopping does not fail the read.</param>
    /// <param name="deadline">The read's deadline.</param>
    /// <param name="now">The time of the response.</param>
    public static ReadStep After(ReadStatus status, bool isElsewhere, TimeSpan deadline, TimeSpan now) => status switch
    {
        ReadStatus.Ready => ReadStep.Done,
        ReadStatus.Overloaded or ReadStatus.TooLarge or ReadStatus.Unreadable or ReadStatus.NoStore => ReadStep.Failed,
        ReadStatus.Unauthenticated or ReadStatus.PermissionDenied => ReadStep.Failed,
        ReadStatus.Stopping when !isElsewhere => ReadStep.Failed,
        ReadStatus.NoLeader or ReadStatus.Stopping => now < deadline ? ReadStep.Again : ReadStep.Failed,
        _ => throw new InvariantViolationException($"unknown read status {status}"),
    };
}
