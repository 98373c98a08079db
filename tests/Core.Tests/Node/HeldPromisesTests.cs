using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>
/// A follower holds back its acknowledgments (promises) until the write that they depend on is durable. These tests cover what it holds while
/// its disk hangs (D1, S3).
/// </summary>
public sealed class HeldPromisesTests
{
    private static readonly NodeId Leader = new(2);

    private readonly LoneNode _world = new();
    private readonly Node _follower;

    public HeldPromisesTests() => _follower = _world.Start(voters: 3);

    [Fact]
    public void Only_one_response_waits_for_a_write_however_often_the_leader_asks()
    {
        Append(previous: 0, entries: 1, round: 1);
        for (long round = 2; round <= 1000; round++) Append(previous: 1, entries: 0, round);
        Assert.Equal(1, _follower.HeldPromises);
        Assert.Equal([Accepted(match: 1, round: 1000)], SentWhenDurable());
        Assert.Equal(0, _follower.HeldPromises);
    }

    [Fact]
    public void A_late_copy_of_an_old_append_takes_back_no_acknowledgement()
    {
        Append(previous: 0, entries: 2, round: 1);
        Append(previous: 0, entries: 1, round: 1);
        Assert.Equal([Accepted(match: 2, round: 1)], SentWhenDurable());
    }

    [Fact]
    public void An_acknowledgement_does_not_wait_for_a_later_write()
    {
        Append(previous: 0, entries: 1, round: 1);
        Append(previous: 1, entries: 1, round: 1);
        _follower.OnPersisted(1, default);
        _follower.Pump(default);
        Assert.Equal([Accepted(match: 1, round: 1)], _world.Sent);
    }

    /// <summary>Otherwise a follower would keep an outbox for every write that it has ever acknowledged.</summary>
    [Fact]
    public void An_outbox_that_has_been_sent_is_used_again()
    {
        var held = new HeldPromises();
        Assert.Same(HoldAndSend(ticket: 1), HoldAndSend(ticket: 2));

        Outbox HoldAndSend(long ticket)
        {
            var promises = new Outbox();
            promises.Send(Leader, new AppendAccepted(1, new LogPosition(1, ticket), ticket));
            held.Add(ticket, promises);
            Outbox due = held.Due(ticket)!;
            held.OnSent();
            return due;
        }
    }

    private static byte[] Accepted(long match, long round) =>
        LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new AppendAccepted(1, new LogPosition(1, match), round)));

    private void Append(long previous, int entries, long round)
    {
        var request = new AppendRequest(1, previous == 0 ? LogPosition.Origin : new LogPosition(1, previous), 0, round, entries);
        Entry[] sent = [.. Enumerable.Range(1, entries).Select(i => new Entry(new LogPosition(1, previous + i), EntryKind.Noop, default))];
        _follower.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, request, new(sent))), default);
        _follower.Pump(default);
    }

    private List<byte[]> SentWhenDurable()
    {
        Assert.Empty(_world.Sent);
        _world.Persist(_follower, default);
        _follower.Pump(default);
        return _world.Sent;
    }
}
