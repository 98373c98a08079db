using DEngine.Core.Reads;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Reads;

public sealed class ReadQueueTests
{
    private readonly ReadQueue _reads = new();

    /// <summary>Thesis §6.4, steps 2 and 3.</summary>
    [Fact]
    public void A_round_confirms_the_reads_that_joined_it_and_those_before()
    {
        Ask(1);
        _reads.Join(round: 1);
        Ask(2);
        _reads.Join(round: 2);
        Ask(3);
        _reads.Confirm(round: 2, commitIndex: 7);
        Assert.Equal([(1, 7), (2, 7)], Take());
        Assert.True(_reads.HasNew);
        _reads.Join(round: 3);
        _reads.Confirm(round: 2, commitIndex: 8);
        Assert.Empty(Take());
        _reads.Confirm(round: 3, commitIndex: 9);
        Assert.Equal([(3, 9)], Take());
    }

    [Fact]
    public void Reads_that_wait_fail_and_those_that_were_confirmed_do_not()
    {
        Ask(1);
        _reads.Join(round: 1);
        _reads.Confirm(round: 1, commitIndex: 7);
        Assert.Equal(TimeSpan.Zero, _reads.NextDeadline);
        Ask(2);
        _reads.Join(round: 2);
        Ask(3);
        _reads.Fail();
        _reads.CheckInvariants(isLeader: false, lastRound: 2);
        Assert.Equal([(1, 7), (2, -1), (3, -1)], Take());
        Assert.Null(_reads.NextDeadline);
    }

    [Fact]
    public void Reads_expire_in_the_order_in_which_they_were_asked_for()
    {
        Ask(1, deadline: 10);
        Ask(2, deadline: 20);
        Assert.Equal(At(10), _reads.NextDeadline);
        Assert.False(_reads.TryTakeExpired(At(9), out _));
        Assert.True(_reads.TryTakeExpired(At(10), out ReadBatch expired));
        Assert.Equal(1u, expired.RemoteId);
        Assert.False(_reads.TryTakeExpired(At(10), out _));
        Assert.True(_reads.HasNew);
    }

    [Fact]
    public void Reads_keep_their_order_however_many_wait()
    {
        for (uint i = 0; i < 10; i++) Ask(i);
        _reads.Join(round: 1);
        _reads.Confirm(round: 1, commitIndex: 1);
        Assert.Equal(10, Take().Count);
        for (uint i = 0; i < 500; i++)
        {
            Ask(i);
            _reads.Join(round: 2 + i);
        }

        _reads.Confirm(round: 301, commitIndex: 2);
        Assert.Equal(Enumerable.Range(0, 300).Select(i => ((ulong)i, 2L)), Take());
    }

    [Fact]
    public void A_read_that_waits_for_a_round_that_was_not_started_is_detected()
    {
        Ask(1);
        _reads.Join(round: 2);
        _reads.CheckInvariants(isLeader: true, lastRound: 2);
        Assert.Throws<InvariantViolationException>(() => _reads.CheckInvariants(isLeader: true, lastRound: 1));
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private void Ask(ulong id, int deadline = 50) => _reads.Add(new ReadBatch(null, NodeId.None, id), At(deadline));

    private List<(ulong Id, long Index)> Take()
    {
        List<(ulong, long)> taken = [];
        while (_reads.TryTake(out ReadBatch batch, out long index)) taken.Add((batch.RemoteId, index));
        return taken;
    }
}
