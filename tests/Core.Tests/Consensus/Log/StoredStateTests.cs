using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Log;

/// <summary>Covers how a node interprets the term, the vote and the entries that it reads at startup.</summary>
public sealed class StoredStateTests
{
    [Theory]
    [InlineData(1, 2, 2, 0, true)]
    [InlineData(2, 0, 2, 2, true)]
    [InlineData(2, 0, 2, 0, false)]
    [InlineData(2, 2, 2, 2, false)]
    [InlineData(2, 2, 2, 0, false)]
    [InlineData(3, 0, 2, 2, false)]
    public void A_later_term_is_newer_and_so_is_the_vote_of_the_same_term(long term, uint vote, long otherTerm, uint otherVote, bool isOlder) =>
        Assert.Equal(isOlder, new HardState(term, new NodeId(vote)).IsOlderThan(new HardState(otherTerm, new NodeId(otherVote))));

    /// <summary>The snapshot ends with 2:3.</summary>
    [Theory]
    [InlineData(4, new long[] { 2, 2 }, 5, false)]
    [InlineData(2, new long[] { 1, 2, 2 }, 4, false)]
    [InlineData(4, new long[] { 1, 1 }, 3, true)]
    [InlineData(5, new long[] { 2 }, 3, true)]
    [InlineData(2, new long[] { 1, 1, 1 }, 3, true)]
    public void A_corrupt_log_keeps_only_the_entries_that_connect_to_the_snapshot(long first, long[] terms, long last, bool isDiscarded)
    {
        var assembly = new LogAssembly(At(2, 3), isIncomplete: true);
        foreach (Entry entry in Entries(first, terms)) assembly.Add(entry);
        Assert.Equal((At(2, last), isDiscarded), (assembly.Complete(out bool discarded).Last, discarded));
    }

    [Fact]
    public void An_entry_with_an_older_term_than_the_preceding_snapshot_violates_an_invariant_in_an_intact_log() =>
        Assert.Throws<InvariantViolationException>(() => new LogAssembly(At(2, 3)).Add(Entries(4, 1)[0]));

    [Fact]
    public void The_entry_before_the_last_one_of_a_snapshot_may_have_an_older_term()
    {
        var assembly = new LogAssembly(At(2, 3), isIncomplete: true);
        foreach (Entry entry in Entries(2, 1, 2, 2)) assembly.Add(entry);
        Assert.Equal(At(1, 2), assembly.Complete(out _).Base);
    }
}
