using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Client;

/// <summary>
/// Tests which nodes a client accepts as its own cluster after nodes were wiped or restored from a backup (Z6). The client has so far used a
/// cluster whose members have the directory ids 1, 2 and 3, and no node that it reaches has a leader.
/// </summary>
public sealed class HomeClusterTests
{
    private static readonly HistoryId Home = new(0, 7, 7), Recreated = new(0, 8, 8), Restored = new(5, 9, 9);
    private static readonly MemberEndpoint[] Members = [.. Enumerable.Range(1, 3).Select(id => new MemberEndpoint(new NodeIdentity((ulong)id), $"n{id}:1"))];

    private readonly ScriptedNodes _nodes = new();
    private readonly ClientRouter _router;
    private readonly HashSet<ulong> _used = [];
    private TimeSpan _now;

    public HomeClusterTests()
    {
        _router = new ClientRouter(3, new ClientRouterOptions(), _nodes, new DeterministicRandom(7));
        _router.Tick(_now);
        _router.OnGreeted(1, new NodeId(1), new NodeIdentity(1), Home, _now);
        _router.OnMembers(1, Members, _now);
        _router.Read(1, ReadConsistency.Linearizable, TimeSpan.MaxValue, _now);
        _router.OnReadResult(1, 1, ReadStatus.Ready, _now);
    }

    public static TheoryData<HistoryId> Emptied => [HistoryId.None, Recreated];

    [Theory]
    [MemberData(nameof(Emptied))]
    public void A_wiped_founder_is_rejected_while_one_member_responds_and_followed_when_none_does(HistoryId history)
    {
        Run(60, (11, history), (2, Home), null);
        Assert.Equal([2UL], _used);
        Run(2, (11, history), null, null);
        Assert.Empty(_used);
        Run(15, (11, history), null, null);
        Assert.Equal([11UL], _used);
    }

    [Fact]
    public void A_recovered_node_is_followed_immediately_although_an_old_member_is_running()
    {
        Run(1, (11, Restored), (2, Home), null);
        Assert.Contains(11UL, _used);
    }

    [Fact]
    public void A_stray_node_without_a_leader_does_not_lock_the_client_out_of_its_cluster()
    {
        Run(1, (11, Restored), null, null);
        Run(5, (11, Restored), (2, Home), (12, Recreated));
        Assert.Equal([2UL, 11UL], _used.Order());
    }

    [Fact]
    public void The_client_uses_an_unknown_member_and_a_member_that_reports_no_history()
    {
        Run(1, (4, Home), (2, HistoryId.None), null);
        Assert.Equal([2UL, 4UL], _used.Order());
    }

    [Fact]
    public void The_client_disconnects_from_a_node_that_is_missing_from_its_own_member_list()
    {
        Assert.True(_router.OnMembers(1, [], _now));
        Assert.Empty(_nodes.HungUp);
        Assert.False(_router.OnMembers(1, Members[1..], _now));
        Assert.Equal([1L], _nodes.HungUp);
    }

    /// <summary>Runs the client and records the directories it uses. Each endpoint handshakes as given, or is down. Connections are brief.</summary>
    private void Run(int seconds, params (ulong Directory, HistoryId History)?[] endpoints)
    {
        _used.Clear();
        _router.OnClosed(1, _now);
        for (int i = 0; i < seconds * 100; i++)
        {
            _nodes.Dialled.Clear();
            _router.Tick(_now += TimeSpan.FromMilliseconds(10));
            foreach ((long connection, int endpoint) in _nodes.Dialled)
            {
                if (endpoints[endpoint] is var (directory, history)
                    && _router.OnGreeted(connection, new NodeId((uint)endpoint + 1), new NodeIdentity(directory), history, _now))
                {
                    _used.Add(directory);
                    if (history == Restored) _router.OnMembers(connection, [new(new NodeIdentity(11), "a:1"), new(new NodeIdentity(13), "b:1")], _now);
                }

                _router.OnClosed(connection, _now);
            }
        }
    }
}
