using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Writes that arrive close together share a batch, and nothing else waits for that.</summary>
public sealed class WriteGatheringTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(1);

    private readonly ScriptedNode _leader = Leading(WithGatherInterval(Interval));
    private ulong _writes;

    [Fact]
    public void Writes_that_follow_a_batch_closely_are_sent_together_when_the_interval_is_over()
    {
        Assert.True(Write());
        TimeSpan due = _leader.Now + Interval;
        for (int i = 0; i < 3; i++)
        {
            _leader.Wait(Interval / 4);
            Assert.False(Write());
        }

        Assert.Equal(due, _leader.Node.NextDeadline);
        _leader.Wait(due - _leader.Now);
        Assert.Equal(3, _leader.Batches[^1].EntryCount);
        Assert.Equal([(2u, 3), (3u, 3)], _leader.Take<AppendRequest>().Select(sent => (sent.To, sent.Message.EntryCount)));
    }

    [Fact]
    public void A_steady_stream_of_writes_shares_batches_and_no_write_waits_longer_than_the_interval()
    {
        var arrivals = new Queue<(long Index, TimeSpan At)>();
        long firstTicket = _leader.Raft.LastTicket, sentIndex = 0;
        for (int i = 0; i < 400; i++)
        {
            _leader.Wait(Interval / 4);
            Commit(sentIndex);
            sentIndex = arrivals.TryPeek(out (long Index, TimeSpan At) oldest) ? oldest.Index - 1 : _leader.Raft.Log.LastIndex;
            if (_leader.TakeWithAttachments<AppendRequest>().Count > 0) arrivals.Clear();
            arrivals.Enqueue((_leader.Raft.Log.LastIndex + 1, _leader.Now));
            if (Write()) arrivals.Clear();
            Assert.All(arrivals, held => Assert.True(_leader.Node.NextDeadline <= held.At + Interval));
        }

        Assert.InRange(_leader.Raft.LastTicket - firstTicket, 100, 134);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [InlineData(100)]
    public void Callers_that_wait_for_their_responses_never_wait_for_the_interval(int callers)
    {
        for (int i = 0; i < callers; i++) Submit();
        for (int round = 0; round < 20; round++)
        {
            _leader.Acknowledge();
            Assert.Equal((int)_writes, _leader.Commands.Count);
            _leader.Wait(Interval * round / 10);
            for (int i = 1; i < callers; i++) Write();
            Assert.True(Write());
        }
    }

    [Fact]
    public void A_lone_writer_does_not_wait_after_a_command_of_the_cluster()
    {
        for (int i = 0; i < 3; i++)
        {
            Assert.True(Write());
            Assert.True(_leader.Raft.Propose(EntryKind.Command, Command(), _leader.Now, out _));
            _leader.Acknowledge();
        }
    }

    [Fact]
    public void A_writer_that_remains_after_the_others_stop_is_delayed_at_most_once()
    {
        for (int i = 0; i < 8; i++) Submit();
        _leader.Acknowledge();
        if (!Write()) _leader.Wait(Interval);
        for (int i = 0; i < 10; i++)
        {
            _leader.Acknowledge();
            Assert.True(Write());
        }
    }

    [Theory]
    [InlineData(ReadConsistency.Linearizable)]
    [InlineData(ReadConsistency.Lease)]
    [InlineData(ReadConsistency.Eventual)]
    public void A_read_is_served_while_a_write_is_held(ReadConsistency consistency)
    {
        HoldOne();
        _leader.Node.SubmitRead(100, consistency);
        _leader.Pump();
        Commit(_leader.Raft.CommitIndex);
        Assert.Equal([(100, ReadStatus.Ready)], _leader.Reads);
        Assert.Empty(_leader.Take<AppendRequest>());
    }

    [Fact]
    public void A_long_write_is_not_held()
    {
        HoldOne();
        Assert.True(Write(bytes: 100_000));
    }

    [Fact]
    public void No_write_is_held_if_the_interval_is_zero()
    {
        ScriptedNode leader = Leading(WithGatherInterval(TimeSpan.Zero));
        for (ulong write = 1; write <= 3; write++)
        {
            leader.Node.SubmitCommand(write, EntryKind.Command, Payload(write, bytes: 1), leader.Now);
            leader.Pump();
            Assert.Equal(2, leader.Take<AppendRequest>().Count);
        }
    }

    [Fact]
    public void A_deposed_leader_reports_a_held_write_as_unknown_and_stores_it()
    {
        HoldOne();
        _leader.Receive(2, new StaleTerm(_leader.Raft.Term + 1));
        _leader.PumpAndPersist();
        Assert.Equal([(1, CommandStatus.Unknown), (2, CommandStatus.Unknown)], _leader.Commands);
        Assert.Equal(_leader.Raft.Log.LastIndex, _leader.Raft.DurableIndex);
    }

    [Fact]
    public void A_leader_that_is_stopping_commits_a_held_write_immediately_and_hands_over()
    {
        HoldOne();
        _leader.Node.BeginStopping(_leader.Now);
        Assert.True(_leader.Node.TransferLeadership(new NodeId(2), _leader.Now));
        _leader.Pump();
        Assert.Equal(2, _leader.Take<AppendRequest>().Count);
        _leader.Acknowledge();
        Assert.Equal((2, _leader.Raft.Log.LastIndex), (_leader.Commands.Count, _leader.Node.AppliedIndex));
        Assert.Single(_leader.Take<TimeoutNow>());
    }

    private static NodeOptions WithGatherInterval(TimeSpan interval) => DefaultOptions with { Raft = new RaftOptions { GatherInterval = interval } };

    private static byte[] Payload(ulong sequence, int bytes)
    {
        var envelope = new SessionEnvelope(sessionId: 1, sequence, acknowledgedBelow: 0, new byte[bytes]);
        byte[] payload = new byte[envelope.Size];
        envelope.Write(payload);
        return payload;
    }

    private void HoldOne()
    {
        Assert.True(Write());
        Assert.False(Write());
    }

    private void Submit(int bytes = 1) => _leader.Node.SubmitCommand(++_writes, EntryKind.Command, Payload(_writes, bytes), _leader.Now);

    /// <summary>Runs a pass with one write.</summary>
    /// <returns>Whether the write was stored and sent in that pass. One never happens without the other.</returns>
    private bool Write(int bytes = 1)
    {
        long ticket = _leader.Raft.LastTicket;
        Submit(bytes);
        _leader.Pump();
        bool isSent = _leader.TakeWithAttachments<AppendRequest>().Exists(letter => letter.Entries is [.., var last] && last.Position == _leader.Raft.Log.Last);
        Assert.Equal(isSent, _leader.Raft.LastTicket > ticket);
        return isSent;
    }

    /// <summary>Has both followers acknowledge the log up to an index, and the latest round.</summary>
    private void Commit(long index)
    {
        if (index == 0) return;
        foreach (uint peer in (uint[])[2, 3])
            _leader.Receive(peer, new AppendAccepted(_leader.Raft.Term, _leader.Raft.Log[index].Position, _leader.Raft.Round));
        _leader.Pump();
    }
}
