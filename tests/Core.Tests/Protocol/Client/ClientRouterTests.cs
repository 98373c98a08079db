using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Client;

/// <summary>Tests an external client's decisions: which node it dials, what it resends, and which outcome it reports for each request.</summary>
public sealed class ClientRouterTests
{
    private static readonly ClientRouterOptions Options = new();
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private readonly ScriptedNodes _nodes = new();
    private readonly ClientRouter _router;
    private TimeSpan _now;

    public ClientRouterTests() => _router = new ClientRouter(3, Options, _nodes, new DeterministicRandom(7));

    [Fact]
    public void A_second_endpoint_is_dialled_when_the_first_is_slow_and_the_first_to_complete_its_handshake_wins()
    {
        Pass(TimeSpan.Zero);
        Assert.Single(_nodes.Dialled);
        Pass(Options.DialStagger);
        Assert.Equal(2, _nodes.Dialled.Count);
        Assert.NotEqual(_nodes.Dialled[0].Endpoint, _nodes.Dialled[1].Endpoint);
        _router.OnConnected(_nodes.Dialled[1].Connection, new NodeId(2), _now);
        Assert.Equal([_nodes.Dialled[0].Connection], _nodes.HungUp);
        Assert.Equal(new NodeId(2), _router.Node);
        _router.OnConnected(_nodes.Dialled[0].Connection, new NodeId(1), _now);
        Assert.Equal(new NodeId(2), _router.Node);
    }

    [Fact]
    public void With_two_frozen_endpoints_of_three_a_write_is_sent_within_a_second()
    {
        _router.Submit(1, new CommandBuffer(1), _now + RequestTimeout, _now);
        for (int i = 0; i < 80 && _nodes.Dialled.Count < 3; i++) Pass(TimeSpan.FromMilliseconds(10));
        Assert.Equal(3, _nodes.Dialled.Select(dial => dial.Endpoint).Distinct().Count());
        _router.OnConnected(_nodes.Dialled[2].Connection, new NodeId(3), _now);
        Assert.Equal(EntryKind.RegisterSession, Assert.Single(_nodes.Sent).Kind);
    }

    [Fact]
    public void Endpoints_that_close_the_connection_are_dialled_in_turn_with_a_capped_backoff()
    {
        for (int i = 0; i < 20; i++)
        {
            while (_nodes.Dialled.Count == i) Pass(TimeSpan.FromMilliseconds(1));
            _router.OnClosed(_nodes.Dialled[i].Connection, _now);
        }

        TimeSpan before = _now;
        while (_nodes.Dialled.Count == 20) Pass(TimeSpan.FromMilliseconds(1));
        Assert.InRange(_now - before, Options.RedialMax * 0.5, Options.RedialMax * 1.5);
        Assert.Equal(3, _nodes.Dialled.Take(3).Select(dial => dial.Endpoint).Distinct().Count());
    }

    [Fact]
    public void A_command_sent_over_a_broken_connection_is_resent_over_the_next_and_never_reported_as_not_applied()
    {
        Open();
        Submit(1);
        CloseConnection();
        Connect();
        Assert.Equal(3, _nodes.Sent.Count(sent => sent.Kind == EntryKind.Command));
        Assert.Equal(2, _nodes.Sent.Where(sent => sent.Kind == EntryKind.Command).Select(sent => sent.Connection).Distinct().Count());
        Respond(CommandStatus.Overloaded);
        Assert.Empty(_nodes.Completed);
        Pass(RequestTimeout);
        Assert.Equal([(1UL, OperationOutcome.Unknown)], _nodes.Completed);
    }

    [Fact]
    public void Writes_that_have_backed_off_find_a_new_leader_soon_without_all_of_them_retrying_often()
    {
        Open();
        int responded = _nodes.Sent.Count;
        for (ulong id = 1; id <= 20; id++) Submit(id);
        for (int ms = 0; ms < 400; ms++) RespondToAllAndPass(CommandStatus.NoLeader);
        Assert.InRange(_nodes.Sent.Count, 20, 20 * 6);
        for (int ms = 0; ms < 30; ms++) RespondToAllAndPass(CommandStatus.Applied);
        Assert.Equal(20, _nodes.Completed.Count(done => done.Outcome == OperationOutcome.Applied));

        void RespondToAllAndPass(CommandStatus status)
        {
            for (; responded < _nodes.Sent.Count; responded++)
                _router.OnResult(_nodes.Sent[responded].Connection, _nodes.Sent[responded].Attempt, status, NodeId.None, default, _now);
            _now += TimeSpan.FromMilliseconds(1);
            if (_router.NextDeadline <= _now) _router.Tick(_now);
        }
    }

    [Fact]
    public void A_command_that_was_never_sent_is_reported_as_not_applied()
    {
        Open();
        CloseConnection();
        Submit(1);
        Connect();
        _nodes.IsFull = true;
        Submit(2);
        CloseConnection();
        Pass(RequestTimeout);
        Assert.Equal([(2UL, OperationOutcome.NoLeader), (1UL, OperationOutcome.Unknown)], _nodes.Completed.OrderBy(done => done.Outcome));
    }

    [Fact]
    public void A_response_over_an_abandoned_connection_is_ignored()
    {
        Open();
        Submit(1);
        (long connection, ulong attempt, _) = _nodes.Sent[^1];
        _router.Read(2, ReadConsistency.Linearizable, _now + RequestTimeout, _now);
        CloseConnection();
        _router.OnResult(connection, attempt, CommandStatus.Malformed, NodeId.None, default, _now);
        Assert.False(_router.OnReadResult(connection, 2, ReadStatus.Ready, _now));
        Assert.Empty(_nodes.Completed);
        Connect();
        Assert.Equal(2, _nodes.SentReads.Count);
        Assert.True(_router.OnReadResult(_nodes.SentReads[^1].Connection, 2, ReadStatus.Ready, _now));
    }

    [Fact]
    public void The_router_switches_away_from_a_node_that_does_not_respond()
    {
        Open();
        Submit(1);
        Pass(Options.SilenceTimeout);
        Assert.Equal([_nodes.Sent[^1].Connection], _nodes.HungUp);
        Connect();
        Respond(CommandStatus.Applied);
        Assert.Equal([(1UL, OperationOutcome.Applied)], _nodes.Completed);
    }

    [Theory]
    [InlineData(CommandStatus.NoLeader)]
    [InlineData(CommandStatus.Unknown)]
    internal void The_router_switches_away_from_a_leaderless_node_even_if_it_serves_eventual_reads(CommandStatus status)
    {
        Open();
        Submit(1);
        int hungUp = _nodes.HungUp.Count;
        for (ulong id = 10; id < 20 && _nodes.HungUp.Count == hungUp; id++)
        {
            Respond(status);
            _router.Read(id, ReadConsistency.Eventual, _now + RequestTimeout, _now);
            if (_nodes.SentReads.Count > 0) _router.OnReadResult(_nodes.SentReads[^1].Connection, _nodes.SentReads[^1].Read, ReadStatus.Ready, _now);
            Pass(Options.LeaderlessMax / 4);
        }

        Assert.Equal(hungUp + 1, _nodes.HungUp.Count);
    }

    [Fact]
    public void The_router_next_dials_the_leader_named_by_the_node_that_it_leaves()
    {
        for (int node = 1; node <= 3; node++)
        {
            Connect(new NodeId((uint)node));
            if (node < 3) CloseConnection();
        }

        _router.Read(1, ReadConsistency.Linearizable, _now + RequestTimeout, _now);
        Submit(2);
        int endpointOfSecond = _nodes.Dialled[1].Endpoint;
        _router.OnResult(_nodes.Sent[^1].Connection, _nodes.Sent[^1].Attempt, CommandStatus.Unknown, new NodeId(2), default, _now);
        int dialled = _nodes.Dialled.Count;
        Pass(Options.LeaderlessMax);
        while (_nodes.Dialled.Count == dialled) Pass(TimeSpan.FromMilliseconds(5));
        Assert.Equal(endpointOfSecond, _nodes.Dialled[^1].Endpoint);
    }

    [Fact]
    public void A_read_is_retried_until_its_deadline_unless_the_node_is_overloaded()
    {
        Open();
        _router.Read(1, ReadConsistency.Linearizable, _now + RequestTimeout, _now);
        _router.OnReadResult(_nodes.SentReads[^1].Connection, 1, ReadStatus.Stopping, _now);
        Pass(Options.ReadRetryInterval);
        Assert.Equal(2, _nodes.SentReads.Count);
        _router.OnReadResult(_nodes.SentReads[^1].Connection, 1, ReadStatus.Overloaded, _now);
        Assert.Equal([(1UL, ReadStatus.Overloaded)], _nodes.Failed);
        _router.Read(2, ReadConsistency.Linearizable, _now + RequestTimeout, _now);
        Pass(RequestTimeout);
        Assert.Equal((2UL, ReadStatus.NoLeader), _nodes.Failed[^1]);
        Assert.Equal(0, _router.Count);
    }

    [Fact]
    public void A_stopped_router_completes_all_requests_and_disconnects()
    {
        Open();
        Submit(1);
        _router.Read(2, ReadConsistency.Eventual, _now + RequestTimeout, _now);
        _router.Stop(_now);
        _router.Submit(3, new CommandBuffer(1), _now + RequestTimeout, _now);
        _router.Read(4, ReadConsistency.Eventual, _now + RequestTimeout, _now);
        Assert.Equal([(1UL, OperationOutcome.Unknown), (3UL, OperationOutcome.NoLeader)], _nodes.Completed);
        Assert.Equal([(2UL, ReadStatus.Stopping), (4UL, ReadStatus.Stopping)], _nodes.Failed);
        Assert.Equal(_nodes.Sent[^1].Connection, _nodes.HungUp[^1]);
        Assert.Null(_router.NextDeadline);
    }

    /// <summary>Opens a connection and a session.</summary>
    private void Open()
    {
        Connect();
        Submit(1000);
        (long connection, ulong attempt, _) = _nodes.Sent[^1];
        _router.OnResult(connection, attempt, CommandStatus.Applied, new NodeId(1), ScriptedNodes.SessionReply(5), _now);
        Respond(CommandStatus.Applied);
        _nodes.Completed.Clear();
    }

    private void Connect(NodeId? node = null)
    {
        int dialled = _nodes.Dialled.Count;
        while (_nodes.Dialled.Count == dialled) Pass(TimeSpan.FromMilliseconds(5));
        _router.OnConnected(_nodes.Dialled[^1].Connection, node ?? new NodeId((uint)_nodes.Dialled[^1].Endpoint + 1), _now);
    }

    private void CloseConnection() => _router.OnClosed(_nodes.Dialled[^1].Connection, _now);

    private void Submit(ulong id) => _router.Submit(id, new CommandBuffer(1), _now + RequestTimeout, _now);

    private void Respond(CommandStatus status)
    {
        (long connection, ulong attempt, _) = _nodes.Sent[^1];
        _router.OnResult(connection, attempt, status, NodeId.None, default, _now);
    }

    private void Pass(TimeSpan time)
    {
        _now += time;
        _router.Tick(_now);
    }
}
