using System.ComponentModel;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>What to do about a read after a node has said something of it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ReadStep : byte
{
    /// <summary>It may be served.</summary>
    Done = 0,

    /// <summary>Ask again, after a pause.</summary>
    Again = 1,

    /// <summary>Over, without an answer.</summary>
    Failed = 2,
}

/// <summary>When a read is asked again: one rule for a client inside the process and for one outside. Reads change nothing, so any may be repeated.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReadRetry
{
    /// <summary>Decides by what a node has said.</summary>
    /// <param name="status">What it has said.</param>
    /// <param name="isElsewhere">Whether another node can be asked: then one that stops is no end.</param>
    /// <param name="deadline">When the read is given up.</param>
    /// <param name="now">The instant of the answer.</param>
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
