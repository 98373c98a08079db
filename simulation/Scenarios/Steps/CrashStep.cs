namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>What happens to unsynced data in a crash.</summary>
internal enum Unsynced : byte
{
    /// <summary>Only the process crashes, so everything that it handed to the operating system survives.</summary>
    Stays,

    /// <summary>The power fails, and all unsynced data is lost.</summary>
    Lost,

    /// <summary>The power fails, but all unsynced data happens to have been written.</summary>
    Kept,

    /// <summary>The power fails, and an arbitrary subset of the unsynced data survives, some of it torn.</summary>
    Shuffled,
}

/// <summary>The process crashes, and restarts after a while.</summary>
internal sealed record CrashStep(int Node, Unsynced Unsynced, TimeSpan Down) : NodeStep(Node);

/// <summary>
/// The process crashes in the middle of a pass, just before the <paramref name="Effects"/>-th effect from now. An effect is one output of a pass: a
/// message, a write or a response.
/// </summary>
internal sealed record CrashInPassStep(int Node, long Effects, TimeSpan Down) : NodeStep(Node);

/// <summary>
/// The process crashes as soon as the node becomes the leader of <paramref name="Term"/>, just before the <paramref name="Effects"/>-th effect of that same
/// pass. Its first entry has then been sent to some of the other nodes, or to none. The step waits for that moment, whenever it comes.
/// </summary>
internal sealed record CrashNewLeaderStep(int Node, long Term, long Effects, TimeSpan Down) : NodeStep(Node);

/// <summary>A process that is down starts again.</summary>
internal sealed record RestartStep(int Node) : NodeStep(Node);

/// <summary>
/// The process shuts down gracefully: it finishes the work in progress, transfers leadership and waits for its disk. It restarts after a while.
/// </summary>
internal sealed record StopStep(int Node, TimeSpan Down) : NodeStep(Node);
