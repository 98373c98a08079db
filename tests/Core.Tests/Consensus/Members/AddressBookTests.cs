using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Members;

/// <summary>Covers which nodes n1 keeps links to, and at which addresses (Z11).</summary>
public sealed class AddressBookTests
{
    private static readonly NodeId N1 = new(1);
    private static readonly NodeId N2 = new(2);
    private static readonly NodeId NonMember = new(9);
    private static readonly TimeSpan NonMemberTime = TimeSpan.FromSeconds(20);
    private static readonly Member Own = new(N1, MembershipRole.Voter, Address: "own:1");
    private static readonly Member Peer = new(N2, MembershipRole.Voter, Address: "log:1");

    private readonly Links _links = new();
    private readonly RaftNode _raft;
    private readonly AddressBook _book;

    public AddressBookTests()
    {
        _raft = new RaftNode(
            N1, new Membership([Own, Peer, new Member(new NodeId(3), MembershipRole.Voter, Address: "third:1")]), new RaftOptions(), default, new RaftLog(),
            new DeterministicRandom(1), TimeSpan.Zero, directory: new DirectoryStamp(new NodeIdentity(1), new Incarnation(1, 1), HistoryId.None),
            listed: new Membership([Own, Peer with { Address = "file:1" }]));
        _book = new AddressBook(_raft, _links, NonMemberTime);
        _book.Refresh(TimeSpan.Zero);
    }

    [Fact]
    public void The_logs_address_comes_first_then_a_hint_then_the_announced_address_then_the_file()
    {
        Announce("said:1");
        _book.Keep(N2, "hint:1");
        Assert.Equal("log:1 hint:1 said:1 file:1", _links.To(N2));
        Assert.Equal("log:1", _book.AddressOf(N2));
        Assert.Null(_links.To(N1));
    }

    [Fact]
    public void An_address_that_a_peer_announces_reaches_the_routes_in_the_same_pass()
    {
        Announce("said:1");
        _book.Refresh(TimeSpan.Zero);
        Assert.Equal("log:1 said:1 file:1", _links.To(N2));
    }

    [Fact]
    public void A_non_member_is_kept_for_a_fixed_time_after_its_last_use_and_no_longer()
    {
        _book.Keep(NonMember, "hint:1");
        _book.Refresh(NonMemberTime / 2);
        _book.Keep(NonMember);
        _book.Refresh(NonMemberTime);
        Assert.Equal("hint:1", _links.To(NonMember));
        _book.Refresh(NonMemberTime * 1.5);
        Assert.Null(_links.To(NonMember));
    }

    [Fact]
    public void A_new_hint_replaces_the_old_one()
    {
        _book.Keep(NonMember, "old:1");
        _book.Keep(NonMember, "new:1");
        Assert.Equal("new:1", _links.To(NonMember));
    }

    [Fact]
    public void An_address_that_is_tried_stays_first_until_another_is_hinted()
    {
        Assert.False(_book.TryPreferredAddress(N2, "new:1"));
        _book.Keep(N2);
        _book.Keep(N2, "new:1");
        Assert.Equal("new:1 log:1 file:1", _links.To(N2));
        _book.Keep(N2, "other:1");
        Assert.Equal("log:1 other:1 file:1", _links.To(N2));
    }

    [Fact]
    public void The_least_recently_used_non_member_is_evicted_when_there_are_too_many()
    {
        for (uint id = 100; id < 132; id++) _book.Keep(new NodeId(id), $"guest:{id}");
        _book.Keep(new NodeId(100));
        _book.Keep(NonMember, "hint:1");
        Assert.Equal(("guest:100", null, "guest:102"), (_links.To(new NodeId(100)), _links.To(new NodeId(101)), _links.To(new NodeId(102))));
    }

    [Fact]
    public void A_member_that_leaves_stays_reachable_as_long_as_a_non_member()
    {
        var entry = new Entry(new LogPosition(1, 1), EntryKind.Membership, MembershipFormat.Write(new Membership([Own, Peer])));
        _raft.OnAppendRequest(N2, default(AppendRequest) with { Term = 1, EntryCount = 1 }, [entry], TimeSpan.Zero);
        _book.Refresh(TimeSpan.Zero);
        Assert.Equal("third:1", _links.To(new NodeId(3)));
        _book.Refresh(NonMemberTime);
        Assert.Null(_links.To(new NodeId(3)));
    }

    private void Announce(string address)
    {
        var stamp = new DirectoryStamp(new NodeIdentity(2), new Incarnation(1, 2), HistoryId.None, Address: address);
        Assert.True(_raft.Admits(N2, stamp, stamp.Incarnation, MessageKind.Heartbeat, TimeSpan.Zero));
    }

    private sealed class Links : INetwork
    {
        private IReadOnlyList<PeerRoute> _routes = [];

        public string? To(NodeId peer) => _routes.SingleOrDefault(route => route.Peer == peer) is { } found ? string.Join(' ', found.Addresses) : null;

        public void SetRoutes(IReadOnlyList<PeerRoute> routes) => _routes = routes;

        public void Send(NodeId target, ReadOnlySpan<byte> frame) => Assert.Fail("an address book sends nothing");
    }
}
