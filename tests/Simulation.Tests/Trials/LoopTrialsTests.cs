using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials.Loops;

namespace DEngine.Simulation.Tests.Trials;

/// <summary>Each trial passes the engine, and fails one that has been given other limits than it is judged by.</summary>
public sealed class LoopTrialsTests
{
    [Fact]
    public void The_threads_of_a_node_pass_their_trials()
    {
        Rounds(InboxTrial.Run);
        Rounds(LogLoopTrial.Run);
        Rounds(SnapshotLoopTrial.Run);
        Rounds(NodeLoopTrial.Run);
    }

    [Fact]
    public void An_inbox_with_a_place_too_many_fails() => Red("the inbox takes", random => InboxTrial.Run(random, morePlaces: 1));

    /// <summary>By <see cref="WriteJudge"/>, or as a group commit, on the batches of a <see cref="BatchDraw"/>.</summary>
    [Fact]
    public void A_log_with_longer_writes_fails() => Red("LOG", random => LogLoopTrial.Run(random, options => options with { WriteBytesMax = 1 << 20 }));

    /// <summary>By <see cref="RoomJudge"/>.</summary>
    [Fact]
    public void A_log_that_seldom_looks_at_its_device_fails() =>
        Red("look", random => LogLoopTrial.Run(random, options => options with { RoomLookBytes = 1 << 20 }));

    [Fact]
    public void A_log_that_syncs_what_may_wait_fails() =>
        Red("syncs without a need", random => LogLoopTrial.Run(random, options => options with { Flush = null }));

    [Fact]
    public void Snapshots_that_are_not_scrubbed_fail() => Red("the snapshots' thread", random => SnapshotLoopTrial.Run(random, _ => null));

    [Fact]
    public void A_node_that_takes_too_many_reads_fails() =>
        Red("a read wrongly", random => NodeLoopTrial.Run(random, options => options with { PendingReadsMax = 1000 }));

    private static void Red(string what, Action<DeterministicRandom> trial) =>
        Assert.Contains(what, Assert.Throws<ViolationException>(() => Rounds(trial)).Message, StringComparison.Ordinal);

    private static void Rounds(Action<DeterministicRandom> trial)
    {
        for (ulong seed = 1; seed <= 200; seed++) trial(new DeterministicRandom(seed));
    }
}
