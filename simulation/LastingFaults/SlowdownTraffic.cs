namespace DEngine.Simulation.LastingFaults;

/// <summary>Which nodes send commands in a <see cref="SlowdownRun"/>.</summary>
internal enum Senders
{
    One,
    All,

    /// <summary>
    /// One node sends alone until it may have the maximum number of commands in flight. The others start to send at the moment of the slowdown.
    /// </summary>
    OthersJoin,
}

/// <summary>The load of a <see cref="SlowdownRun"/>, and what the state machine guide promises for it.</summary>
/// <param name="Senders">Which nodes send.</param>
/// <param name="BatchSize">The number of commands in each operation. An operation with one command is not a batch.</param>
internal readonly record struct SlowdownTraffic(Senders Senders, int BatchSize)
{
    private static readonly SlowdownTraffic[] Kinds =
    [
        new(Senders.One, 128), new(Senders.One, 1), new(Senders.All, 16), new(Senders.OthersJoin, 1), new(Senders.OthersJoin, 50), new(Senders.All, 1),
    ];

    /// <summary>
    /// The largest backlog, in commands, and the longest time per command at which every caller still learns whether its command was applied.
    /// </summary>
    public (int Backlog, TimeSpan CommandTime) DocumentedLimits => (Senders, BatchSize) switch
    {
        (Senders.One, 1) => (896, TimeSpan.FromMilliseconds(5)),
        (Senders.All, 1) => (768, TimeSpan.FromMilliseconds(6)),
        (_, 1) => (1408, TimeSpan.FromMilliseconds(3)),
        (Senders.One, _) => (1920, TimeSpan.FromMilliseconds(1.5)),
        (Senders.All, _) => (1644, TimeSpan.FromMilliseconds(1.5)),
        _ => (3016, TimeSpan.FromMilliseconds(1)),
    };

    /// <summary>Returns the load for a seed. The kinds of load rotate, so that a short sweep covers them all.</summary>
    public static SlowdownTraffic Of(ulong seed) => Kinds[seed / Plans.Generators.LastingFaultGenerator.SlowSpacing % (ulong)Kinds.Length];
}
