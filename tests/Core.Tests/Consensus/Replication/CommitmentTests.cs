using DEngine.Core.Log;
using DEngine.Core.Replication;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Replication;

public sealed class CommitmentTests
{
    private readonly Commitment _commitment = new(index: 0);

    /// <summary>Paper §5.4.2, figure 8.</summary>
    [Fact]
    public void An_entry_of_an_older_term_is_committed_with_one_of_this_term_only()
    {
        RaftLog log = LogOf(1, 2, 2, 3);
        _commitment.BeginTerm(firstIndex: 4);
        Assert.False(_commitment.TryAdvance(reached: 3, term: 3, log));
        Assert.Equal((0, false), (_commitment.Index, _commitment.HasCommittedInTerm));
        Assert.True(_commitment.TryAdvance(reached: 4, term: 3, log));
        Assert.Equal((4, true), (_commitment.Index, _commitment.HasCommittedInTerm));
    }

    [Fact]
    public void The_commit_index_never_falls()
    {
        _commitment.Follow(7);
        _commitment.Follow(5);
        Assert.False(_commitment.TryAdvance(reached: 6, term: 1, LogOf(1, 1, 1, 1, 1, 1, 1)));
        Assert.Equal(7, _commitment.Index);
        Assert.Throws<InvariantViolationException>(() => _commitment.Restart(snapshotIndex: 6));
    }

    [Fact]
    public void A_quorum_that_holds_more_than_the_leader_is_detected() =>
        Assert.Throws<InvariantViolationException>(() => _commitment.TryAdvance(reached: 3, term: 1, LogOf(1, 1)));

    [Fact]
    public void The_commit_index_lies_between_snapshot_and_log()
    {
        _commitment.Follow(5);
        _commitment.CheckInvariants(snapshotIndex: 5, lastIndex: 5);
        Assert.Throws<InvariantViolationException>(() => _commitment.CheckInvariants(snapshotIndex: 6, lastIndex: 9));
        Assert.Throws<InvariantViolationException>(() => _commitment.CheckInvariants(snapshotIndex: 1, lastIndex: 4));
    }

    private static RaftLog LogOf(params long[] terms)
    {
        var log = new RaftLog();
        for (int i = 0; i < terms.Length; i++) log.Append(new Entry(new LogPosition(terms[i], i + 1), EntryKind.Noop, default));
        return log;
    }
}
