using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Replication;

/// <summary>
/// A follower may forward a command more than once, so the leader distinguishes the first copy from later ones (X4). Once the leader has
/// rejected a command for certain, further copies are barred, so that none of them can be applied. The upper 32 bits of a command's id are
/// its range, and the leader tracks each range of each sender separately.
/// </summary>
public sealed class ForwardedCopiesTests
{
    private readonly ForwardedCopies _copies = new();

    [Theory]
    [InlineData(2, 4, 1, nameof(ForwardedCopy.Barred))]
    [InlineData(2, 5, 1, nameof(ForwardedCopy.Barred))]
    [InlineData(2, 6, 1, nameof(ForwardedCopy.Later))]
    [InlineData(2, 7, 1, nameof(ForwardedCopy.Later))]
    [InlineData(2, 8, 1, nameof(ForwardedCopy.First))]
    [InlineData(2, 1UL << 32, 1, nameof(ForwardedCopy.First))]
    [InlineData(3, 5, 1, nameof(ForwardedCopy.First))]
    [InlineData(2, 5, 2, nameof(ForwardedCopy.First))]
    public void A_copy_is_classified_by_what_was_rejected_and_seen_for_its_sender_range_and_term(uint from, ulong id, long term, string expected)
    {
        Assert.True(_copies.TryBarFirst(N2, 5, 1));
        _copies.RecordArrival(N2, 7, 1);
        Assert.Equal(expected, _copies.RecordArrival(new NodeId(from), id, term).ToString());
    }

    [Fact]
    public void Beyond_the_limit_of_ranges_no_copy_in_a_new_one_is_known_to_be_the_first()
    {
        for (ulong range = 0; range < 1024; range++) Assert.Equal(ForwardedCopy.First, _copies.RecordArrival(N2, range << 32, 1));
        Assert.Equal(ForwardedCopy.Later, _copies.RecordArrival(N3, 0, 1));
        Assert.Equal(ForwardedCopy.First, _copies.RecordArrival(N2, 1, 1));
    }

    [Fact]
    public void A_rejection_by_the_log_is_certain_only_for_the_last_copy_and_bars_further_ones()
    {
        var follower = new NodeId(2);
        _copies.RecordArrival(follower, 5, term: 1);
        _copies.RecordArrival(follower, 5, term: 1);
        _copies.OnLaterCopyProposed(index: 12);
        Assert.False(_copies.TryBarAfter(index: 10, follower, 5));
        Assert.True(_copies.TryBarAfter(index: 12, follower, 5));
        Assert.Equal([ForwardedCopy.Barred, ForwardedCopy.First], [_copies.RecordArrival(follower, 5, term: 1), _copies.RecordArrival(follower, 6, term: 1)]);
    }
}
